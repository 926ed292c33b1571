using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>What has changed in a channel after some line.</summary>
    public sealed class ChannelUpdate
    {
        /// <summary>Over the WebSocket, each value is JSON text.</summary>
        internal ChannelUpdate(Value message, bool valuesAreText)
        {
            Lines = message["lines"].Items.Select(line => new Line(line, valuesAreText)).ToArray();
            Removed = message["removed"].Items.Select(number => number.AsLong()).ToArray();
            HasGap = message["gap"] == true;
            Next = message["next"].AsLong();
        }

        internal ChannelUpdate(IReadOnlyList<long> removed) => Removed = removed;

        /// <summary>The later lines, in order.</summary>
        public IReadOnlyList<Line> Lines { get; } = Array.Empty<Line>();

        /// <summary>The numbers of earlier lines that must no longer be shown. A number may be told more than once.</summary>
        public IReadOnlyList<long> Removed { get; }

        /// <summary>Whether lines are missing before <see cref="Lines"/>, because the channel has dropped them.</summary>
        public bool HasGap { get; }

        /// <summary>The <c>after</c> of the next read.</summary>
        public long Next { get; }
    }
}
