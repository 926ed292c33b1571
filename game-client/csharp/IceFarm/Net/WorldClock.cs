namespace IceFarm
{
    /// <summary>Estimates the cluster's clock from the times in welcomes and pongs.</summary>
    internal sealed class WorldClock
    {
        /// <summary>An answer that took longer may have waited for a game that was paused.</summary>
        private const long PromptMs = 500;

        private readonly IClock _clock;
        private long _aheadMs;

        public WorldClock(IClock clock) => _clock = clock;

        public long NowMs => _clock.NowMs + _aheadMs;

        /// <summary>Takes the earliest possible time. A slow sample counts only if it disproves the estimate.</summary>
        public void Adjust(long timeMs, long roundTripMs)
        {
            var ageMs = NowMs - timeMs;
            var isConsistent = ageMs >= 0 && ageMs <= roundTripMs;
            if (roundTripMs <= PromptMs || !isConsistent) _aheadMs -= ageMs;
        }
    }
}
