using System;

namespace IceFarm
{
    /// <summary>The world has rejected a request, a gateway has refused it, or the client has given it up.</summary>
    public sealed class GameException : Exception
    {
        internal GameException(Problem problem, bool mayHaveApplied = false)
            : base(problem.Message)
        {
            Reason = problem.Reason;
            IsRejection = problem.IsRejection;
            Details = problem.Details;
            MayHaveApplied = mayHaveApplied;
        }

        /// <summary>
        /// A stable name for the cause: a rejection such as <c>too_few_acorns</c>, or a problem such as <c>banned</c>. With
        /// <c>refused</c>, a call or a guard has said no, and <see cref="Exception.Message"/> is its text for the player.
        /// </summary>
        public string Reason { get; }

        /// <summary>Whether the rules or the game's server have decided against the request.</summary>
        public bool IsRejection { get; }

        /// <summary>Whether the request may have taken effect, or still may. If not, it is safe to make it again.</summary>
        public bool MayHaveApplied { get; }

        /// <summary>All that the gateway has said, such as the current <c>version</c> with <c>stale_version</c>.</summary>
        public Value Details { get; }
    }
}
