using System;

namespace IceFarm
{
    /// <summary>Gets the gateway to show the view that the game wants, over refusals and reconnects, and routes its frames.</summary>
    internal sealed class Viewport
    {
        /// <summary>One <c>look</c> is under way at a time, so one id serves all. The ids of commands are lower.</summary>
        public const uint LookId = 0x8000_0000;

        private const int LandFrame = 0, TilesFrame = 1, FreshFrame = 2, RulesFrame = 3, DocumentsFrame = 5;
        private const long RetryMs = 1_000;

        private readonly Connection _connection;
        private readonly Land _land;
        private readonly IClock _clock;
        private View? _wanted;
        private View? _asked;
        private View? _shown;
        private long _askAt;

        public Viewport(Connection connection, Land land, IClock clock) => (_connection, _land, _clock) = (connection, land, clock);

        public event Action<Problem>? Refused;

        public event Action? RulesChanged;

        /// <summary>A time that the world has reached. A screen needs it, because its pongs are rare.</summary>
        public event Action<long>? TimeTold;

        /// <summary>Whether the hello has asked the gateway to hold back changes outside the view.</summary>
        public bool IsScreen { get; set; }

        /// <summary>Whether the gateway owes an answer to a <c>look</c>, or a report each second.</summary>
        public bool ExpectsMessage => (IsScreen ? _asked : _wanted) != null;

        public void Watch(View view)
        {
            _wanted = view;
            Tick();
        }

        public void Tick()
        {
            if (!_connection.IsOpen || _asked != null || _wanted == null || _clock.NowMs < _askAt) return;
            if (_shown != null && _wanted.HasSameBlocks(_shown) && !(IsScreen && _wanted.IsLeaving(_shown))) return;

            _asked = _wanted;
            var told = IsScreen ? _asked.WithMargin() : _asked;
            _connection.Send(told.ToLook(LookId, _land.Have(block => _asked.Touches(block) && _shown?.Touches(block) != true)));
        }

        /// <summary>The new gateway shows nothing yet.</summary>
        public void OnWelcome() => (_asked, _shown, _askAt) = (null, null, 0);

        /// <summary>Blocks are dropped only now. Until here the gateway sent mere changes for them, and might have refused.</summary>
        public void OnLooking()
        {
            if (_asked is not { } granted) return;

            (_shown, _asked) = (granted, null);
            _land.Drop(block => !granted.Touches(block));
        }

        public void OnProblem(Problem problem)
        {
            if (!problem.IsTransient && _wanted?.HasSameBlocks(_asked) == true) _wanted = _shown;
            _asked = null;
            _askAt = _clock.NowMs + (problem.RetryAfterMs ?? RetryMs);

            // A camera that moves fast meets the rate limit all the time.
            if (problem.Status != 429) Refused?.Invoke(problem);
        }

        /// <summary>Frames of other kinds are ignored, as the protocol demands.</summary>
        public void OnFrame(Value frame, RuleBook rules)
        {
            switch (frame[0].AsLong())
            {
                case LandFrame when InView(0, frame[1], frame[2]) is { } chunk:
                    _land.ApplyLand(chunk, frame, rules);
                    break;
                case TilesFrame when InView(frame[1], frame[2], frame[3]) is { } block:
                    _land.ApplyTiles(block, frame);
                    break;
                case DocumentsFrame when InView(0, frame[1], frame[2]) is { } chunk:
                    _land.ApplyDocuments(chunk, frame);
                    break;
                case FreshFrame when IsScreen:
                    TimeTold?.Invoke(UnixTime.Read(frame[1]).ToUnixTimeMilliseconds());
                    break;
                case RulesFrame:
                    rules.Replace(frame[1]);
                    RulesChanged?.Invoke();
                    break;
            }
        }

        private Block? InView(Value level, Value x, Value y)
        {
            var block = new Block(level.AsInt(), x.AsInt(), y.AsInt());
            return _shown?.Touches(block) == true || _asked?.Touches(block) == true ? block : null;
        }
    }
}
