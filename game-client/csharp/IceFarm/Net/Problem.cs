using System;

namespace IceFarm
{
    /// <summary>Why an attempt has failed: problem details (RFC 9457), an outcome such as <c>rejected</c>, or a cause of our own.</summary>
    internal sealed class Problem
    {
        public static readonly Problem Closed = new("closed", "The client was disposed");
        public static readonly Problem Replaced = new("replaced", "The gateway serves another world now, or a restored one");
        public static readonly Problem Unanswered = new("unanswered", "No gateway has answered in time");
        public static readonly Problem KeyExpired = new("key-expired", "An earlier request with this key is too old to be repeated");
        public static readonly Problem QueueFull = new("queue-full", "Too many requests have no answer yet");

        private const ulong LongestWaitMs = 86_400_000;

        public Problem(string reason, string message, int status = 0) => (Reason, Message, Status) = (reason, message, status);

        public string Reason { get; }

        public string Message { get; }

        /// <summary>The HTTP status, or 0.</summary>
        public int Status { get; }

        public Value Details { get; private set; }

        public long? RetryAfterMs { get; private set; }

        public bool IsRejection => Details["outcome"] == "rejected";

        /// <summary>
        /// Whether the same request may succeed later, or elsewhere. Failures of the game's own server do not count: every gateway would
        /// ask the same server.
        /// </summary>
        public bool IsTransient => Status is 408 or 429 or >= 500 && !IsOfGameServer;

        /// <summary>Whether this attempt may have taken effect. It says nothing about earlier ones.</summary>
        public bool MayHaveApplied =>
            Details["applied"].IsNull ? Status >= 500 && !IsOfGameServer : Details["applied"] != "no";

        private bool IsOfGameServer => Reason is "bad-answer" or "server-silent" or "no-game-server";

        public static Problem Read(Value details)
        {
            var outcome = details["outcome"].AsStringOrNull();
            var type = details["type"].AsStringOrNull();
            var reason = outcome == "rejected"
                ? details["reason"].AsString()
                : type?.Substring(type.LastIndexOf(':') + 1) ?? outcome?.Replace('_', '-') ?? throw new FormatException("not a problem");

            var message = details["message"].AsStringOrNull() ?? details["detail"].AsStringOrNull() ?? details["title"].AsStringOrNull();
            var status = type != null ? details["status"].AsInt() : outcome == "unavailable" ? 503 : 0;
            return new Problem(reason, message ?? reason.Replace('_', ' '), status)
            {
                Details = details,
                RetryAfterMs = details["retry_after_ms"].AsULongOrNull() is { } ms ? (long)Math.Min(ms, LongestWaitMs) : null,
            };
        }
    }
}
