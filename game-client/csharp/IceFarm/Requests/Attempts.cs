using System;

namespace IceFarm
{
    /// <summary>What the attempts at one request have shown so far, and how long it may still be sent.</summary>
    internal sealed class Attempts
    {
        /// <summary>How long a request is tried that has surely had no effect.</summary>
        public const long PatienceMs = 30_000;

        /// <summary>How long any other is tried. The cluster remembers it for ten minutes, and would later apply it again.</summary>
        public const long RememberedMs = 480_000;

        private readonly long _begunAtMs;
        private readonly long _limitMs;

        /// <summary>With <paramref name="firstUseMs"/>, it repeats an earlier request that may have taken effect.</summary>
        public Attempts(long nowMs, long limitMs = RememberedMs, long? firstUseMs = null)
        {
            _begunAtMs = nowMs;
            _limitMs = Math.Min(limitMs, (firstUseMs ?? nowMs) + RememberedMs - nowMs);
            DueAtMs = nowMs;
            IsRepeat = firstUseMs != null;
        }

        /// <summary>Whether an earlier request with the same key may have taken effect.</summary>
        public bool IsRepeat { get; }

        /// <summary>Whether an attempt has no answer yet.</summary>
        public bool IsUnderWay { get; private set; }

        /// <summary>Whether an attempt that has ended may have taken effect.</summary>
        public bool IsUnsure { get; private set; }

        public long DueAtMs { get; private set; }

        public Problem LastProblem { get; private set; } = Problem.Unanswered;

        public bool MayHaveApplied => IsUnderWay || IsUnsure;

        public bool IsDue(long nowMs) => !IsUnderWay && nowMs >= DueAtMs;

        /// <summary>Whether the request must be given up. That is so at once if the gateway asks for too long a pause.</summary>
        public bool IsOver(long nowMs) =>
            Math.Max(DueAtMs, nowMs) - _begunAtMs > (MayHaveApplied ? _limitMs : Math.Min(_limitMs, PatienceMs));

        public void Begin() => IsUnderWay = true;

        public void Fail(Problem problem, bool mayHaveApplied, long retryAtMs)
        {
            IsUnderWay = false;
            IsUnsure |= mayHaveApplied;
            LastProblem = problem;
            DueAtMs = retryAtMs;
        }

        /// <summary>A rejection is the outcome of all attempts; any other problem is only that of the last.</summary>
        public GameException ToError(Problem problem) => new(problem, (MayHaveApplied || IsRepeat) && !problem.IsRejection);
    }
}
