using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>Keeps a <c>listen</c> in force for each followed channel.</summary>
    internal sealed class Listener
    {
        /// <summary>Between the ids of views and those of the tunnel. Each <c>listen</c> has its own, so late lines match none.</summary>
        private const long FirstId = 0x9000_0000, IdCount = 1 << 28;

        /// <summary>The gateway's limits.</summary>
        private const int MaxFollowed = 16, MaxKept = 1_000;

        private const long RetryMs = 1_000;
        private static readonly Problem Unsupported = new("unsupported", "The gateway does not support channels: upgrade its node");

        private readonly List<FollowedChannel> _followed = new();
        private readonly Connection _connection;
        private readonly GameThread _thread;
        private readonly IClock _clock;
        private readonly Action _checkUse;
        private Welcome? _welcome;
        private long _count;

        public Listener(Connection connection, GameThread thread, IClock clock, Action checkUse)
        {
            _connection = connection;
            _thread = thread;
            _clock = clock;
            _checkUse = checkUse;
        }

        public FollowedChannel Add(Value address)
        {
            _checkUse();
            if (_followed.Count == MaxFollowed) throw new InvalidOperationException($"a client follows at most {MaxFollowed} channels");

            _followed.Add(new FollowedChannel(this, _thread, address));
            return _followed[^1];
        }

        public void Remove(FollowedChannel channel)
        {
            _followed.Remove(channel);
            Unlisten(channel);
        }

        public void Tick()
        {
            if (!_connection.IsOpen || _welcome == null) return;

            foreach (var channel in _followed)
            {
                if (channel.ListenAtMs == null || channel.ListenAtMs > _clock.NowMs) continue;

                channel.ListenAtMs = null;
                if (_welcome.SupportsChannels) Listen(channel);
                else channel.Refuse(Unsupported);
            }
        }

        public void OnWelcome(Welcome welcome)
        {
            // Another world has other lines, and another player other rights.
            var isOtherReader = _welcome?.Cluster != welcome.Cluster || _welcome.Player != welcome.Player;
            _welcome = welcome;

            foreach (var channel in _followed)
            {
                channel.Id = null;
                channel.ListenAtMs = 0;
                if (isOtherReader) channel.Forget();
            }
        }

        public void OnLines(Value message, RuleBook rules)
        {
            if (Find(message["id"]) is not { } channel) return;

            // The rules may be older than the channel.
            var keep = rules.Content["channels"].Items.FirstOrDefault(entry => entry["name"] == channel.Address["name"])["keep"];
            channel.Apply(new ChannelUpdate(message, valuesAreText: true), keep.IsNull ? MaxKept : keep.AsInt());
        }

        /// <summary>Returns whether the id is that of a <c>listen</c>.</summary>
        public bool OnProblem(Value id, Problem problem)
        {
            if (Find(id) is not { } channel) return false;

            // After a loss of access, the gateway holds the slot until it is told.
            Unlisten(channel);
            if (problem.IsTransient) channel.ListenAtMs = _clock.NowMs + (problem.RetryAfterMs ?? RetryMs);
            else channel.Refuse(problem);
            return true;
        }

        private void Listen(FollowedChannel channel)
        {
            var id = FirstId + (_count++ % IdCount);
            channel.Id = id;
            _connection.Send(Value.Map(("type", "listen"), ("id", id), ("channel", channel.Address), ("after", channel.Next)));
        }

        private void Unlisten(FollowedChannel channel)
        {
            if (channel.Id is { } id && _connection.IsOpen) _connection.Send(Value.Map(("type", "unlisten"), ("id", id)));
            channel.Id = null;
        }

        private FollowedChannel? Find(Value id) => _followed.Find(channel => channel.Id == id.AsLong());
    }
}
