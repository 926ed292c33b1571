using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>How far answers have shown the logs of the latest shards. The next gateway shows the client at least that.</summary>
    internal sealed class SeenSlots
    {
        private const int MaxShards = 128;

        /// <summary>The most recently seen is last.</summary>
        private readonly List<(ulong Shard, ulong Slot)> _seen = new();

        public bool IsEmpty => _seen.Count == 0;

        /// <summary>Notes the receipts of an answer, if it has any.</summary>
        public void Note(Value answer)
        {
            if (!answer["receipt"].IsNull) Note(LogPosition.OfAnswer(answer["receipt"]));
            foreach (var receipt in answer["receipts"].Items) Note(LogPosition.OfAnswer(receipt));
        }

        public void Clear() => _seen.Clear();

        public Value ToValue() => Value.List(_seen.Select(seen => Value.List(seen.Shard, seen.Slot)));

        private void Note(LogPosition position)
        {
            var known = _seen.Find(seen => seen.Shard == position.Shard);
            _seen.Remove(known);

            _seen.Add((position.Shard, Math.Max(position.Slot, known.Slot)));
            if (_seen.Count > MaxShards) _seen.RemoveAt(0);
        }
    }
}
