using System;
using System.Diagnostics;

namespace IceFarm
{
    internal interface IClock
    {
        /// <summary>Milliseconds from some start. They never go back.</summary>
        long NowMs { get; }
    }

    /// <summary>
    /// A monotonic clock that also counts the time for which the device has slept. A <see cref="Stopwatch"/> alone may stand still
    /// meanwhile, and a command would then be sent again after the cluster has forgotten it.
    /// </summary>
    internal sealed class SystemClock : IClock
    {
        /// <summary>The two clocks tick in different steps, so a smaller jump is noise.</summary>
        private const long LeastSleepMs = 1_000;

        private readonly Func<long> _monotonicMs;
        private readonly Func<long> _wallMs;

        /// <summary>The wall clock's lowest lead over the monotonic one since the last sleep.</summary>
        private long _leadMs;
        private long _sleptMs;

        public SystemClock(Func<long>? monotonicMs = null, Func<long>? wallMs = null)
        {
            var awake = Stopwatch.StartNew();
            _monotonicMs = monotonicMs ?? (() => awake.ElapsedMilliseconds);
            _wallMs = wallMs ?? (() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            _leadMs = _wallMs() - _monotonicMs();
        }

        public long NowMs
        {
            get
            {
                var awakeMs = _monotonicMs();
                var gainMs = _wallMs() - awakeMs - _leadMs;
                if (gainMs >= LeastSleepMs) _sleptMs += gainMs;

                // Small gains are left to add up.
                if (gainMs is >= LeastSleepMs or < 0) _leadMs += gainMs;

                return awakeMs + _sleptMs;
            }
        }
    }
}
