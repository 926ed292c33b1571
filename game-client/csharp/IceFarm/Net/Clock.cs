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

        private readonly Stopwatch _awake = Stopwatch.StartNew();
        private long _startMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        private long _sleptMs;

        public long NowMs
        {
            get
            {
                var awakeMs = _awake.ElapsedMilliseconds;
                var startMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - awakeMs;
                if (startMs - _startMs >= LeastSleepMs) _sleptMs += startMs - _startMs;
                _startMs = startMs;

                return awakeMs + _sleptMs;
            }
        }
    }
}
