using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>What has changed in a channel after some line.</summary>
    public sealed class ChannelUpdate
    {
        private readonly (long First, long Last)[]? _kept;

        /// <summary>Over the WebSocket, each value is JSON text.</summary>
        internal ChannelUpdate(Value message, bool valuesAreText)
        {
            Lines = message["lines"].Items.Select(line => new Line(line, valuesAreText)).ToArray();
            Removed = message["removed"].Items.Select(number => number.AsLong()).ToArray();
            HasGap = message["gap"] == true;
            Next = message["next"].AsLong();
            if (!message["kept"].IsNull) _kept = message["kept"].Items.Select(range => (range[0].AsLong(), range[1].AsLong())).ToArray();
        }

        internal ChannelUpdate(IReadOnlyList<long> removed) => Removed = removed;

        /// <summary>The later lines, in order.</summary>
        public IReadOnlyList<Line> Lines { get; } = Array.Empty<Line>();

        /// <summary>The numbers of earlier lines that must no longer be shown. A number may be told more than once.</summary>
        public IReadOnlyList<long> Removed { get; }

        /// <summary>Whether earlier lines must be discarded: the channel has dropped later ones, or its numbers have gone back.</summary>
        public bool HasGap { get; }

        /// <summary>The <c>after</c> of the next read.</summary>
        public long Next { get; }

        /// <summary>Whether the channel still shows the line with this number. It is true if the gateway cannot tell.</summary>
        public bool Keeps(long number) => _kept?.Any(range => range.First <= number && number <= range.Last) ?? true;
    }
}
