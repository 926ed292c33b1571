namespace IceFarm
{
    /// <summary>Everything up to a slot of a shard's log, as a receipt names it.</summary>
    internal readonly struct LogPosition
    {
        private LogPosition(Value shard, Value slot) => (Shard, Slot) = (shard.AsULong(), slot.AsULong());

        public ulong Shard { get; }

        public ulong Slot { get; }

        public static LogPosition OfFrame(Value receipt) => new(receipt[0], receipt[2]);

        public static LogPosition OfAnswer(Value receipt) => new(receipt["shard"], receipt["slot"]);

        /// <summary>Each shard counts its own slots, so after land has moved to another shard nobody can tell.</summary>
        public bool Includes(LogPosition other) => Shard == other.Shard && Slot >= other.Slot;
    }
}
