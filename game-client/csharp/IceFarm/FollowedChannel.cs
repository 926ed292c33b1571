using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>The latest lines of a channel, kept up to date until this is disposed.</summary>
    public sealed class FollowedChannel : IDisposable
    {
        private readonly Listener _listener;
        private readonly GameThread _thread;
        private bool _isDisposed;

        internal FollowedChannel(Listener listener, GameThread thread, Value address)
        {
            _listener = listener;
            _thread = thread;
            Address = address;
        }

        /// <summary>The gateway has answered, or <see cref="Lines"/> has changed. A reconnect repeats no line.</summary>
        public event Action<ChannelUpdate>? Changed;

        /// <summary>The channel cannot be read, or no longer. Its lines are forgotten, and are asked for again after a reconnect.</summary>
        public event Action<GameException>? Refused;

        /// <summary>In order, without those that were removed, and at most as many as the channel keeps.</summary>
        public IReadOnlyList<Line> Lines { get; private set; } = Array.Empty<Line>();

        internal Value Address { get; }

        /// <summary>Where the next <c>listen</c> resumes.</summary>
        internal long Next { get; private set; }

        /// <summary>The id of the <c>listen</c> that is in force on this connection.</summary>
        internal long? Id { get; set; }

        /// <summary>When to send a <c>listen</c>; null if none is wanted on this connection.</summary>
        internal long? ListenAtMs { get; set; } = 0;

        /// <summary>Stops following. No event is raised afterwards.</summary>
        public void Dispose()
        {
            _thread.Check();
            _isDisposed = true;
            _listener.Remove(this);
        }

        internal void Apply(ChannelUpdate update, int keep)
        {
            // Before a gap, the channel has dropped every line, so it could not say which of them were removed.
            var earlier = update.HasGap ? Array.Empty<Line>() : Lines;
            var removed = update.Removed.ToHashSet();

            var kept = earlier.Where(line => !removed.Contains(line.Number) && update.Keeps(line.Number));
            Lines = kept.Concat(update.Lines).TakeLast(keep).ToArray();
            Next = update.Next;
            Raise(() => Changed?.Invoke(update));
        }

        internal void Forget()
        {
            Next = 0;
            if (Lines.Count > 0) Apply(new ChannelUpdate(Lines.Select(line => line.Number).ToArray()), keep: 0);
        }

        internal void Refuse(Problem problem)
        {
            Forget();
            Raise(() => Refused?.Invoke(new GameException(problem)));
        }

        private void Raise(Action raise) => _thread.Post(() =>
        {
            if (!_isDisposed) raise();
        });
    }
}
