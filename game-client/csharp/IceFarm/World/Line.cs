using System;

namespace IceFarm
{
    /// <summary>A line of a channel.</summary>
    public sealed class Line
    {
        internal Line(Value line, bool valueIsText)
        {
            Number = line["number"].AsLong();
            Time = UnixTime.Read(line["time_ms"]);
            Player = line["player"].AsStringOrNull();
            Value = valueIsText ? Value.Parse(line["value"].AsString()) : line["value"];
        }

        /// <summary>Counts the channel's lines from 1. It skips far ahead after a restore or a recovery.</summary>
        public long Number { get; }

        /// <summary>When it was posted.</summary>
        public DateTimeOffset Time { get; }

        /// <summary>The author; null for a service.</summary>
        public string? Player { get; }

        /// <summary>Any JSON that the author has chosen. Check its kind, and do not let an engine read its text as markup.</summary>
        public Value Value { get; }
    }
}
