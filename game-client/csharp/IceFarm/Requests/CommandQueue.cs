using System.Collections.Generic;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>
    /// The commands that have no answer yet. Each keeps its number, across reconnects and on other gateways, so it takes effect once
    /// however often it is sent.
    /// </summary>
    internal sealed class CommandQueue
    {
        /// <summary>As many as a gateway lets a connection have under way.</summary>
        public const int Capacity = 512;

        private const long RetryMs = 500;

        private readonly Connection _connection;
        private readonly GameThread _thread;
        private readonly IClock _clock;

        /// <summary>In the order of their numbers.</summary>
        private readonly List<Entry> _open = new();
        private readonly HashSet<Place> _busyFields = new();

        /// <summary>Each instance has a new <c>client</c>, so its numbers need not continue those of an earlier one.</summary>
        private ulong _nextNumber = 1;

        public CommandQueue(Connection connection, GameThread thread, IClock clock) =>
            (_connection, _thread, _clock) = (connection, thread, clock);

        public int Count => _open.Count;

        public Task<CommandResult> Give(Place place, Command command)
        {
            if (_open.Count >= Capacity) return Task.FromException<CommandResult>(new GameException(Problem.QueueFull));

            var entry = new Entry(_nextNumber++, place, command, new Attempts(_clock.NowMs));
            _open.Add(entry);
            SendDue();
            return entry.Task.Task;
        }

        public void Tick()
        {
            var now = _clock.NowMs;
            for (var at = _open.Count - 1; at >= 0; at--)
            {
                if (_open[at].Attempts.IsOver(now)) GiveUp(_open[at], _open[at].Attempts.LastProblem);
            }

            SendDue();
        }

        /// <summary>The answers that were on their way have been lost with the last socket.</summary>
        public void OnWelcome()
        {
            foreach (var entry in _open) entry.Attempts.Fail(Problem.Unanswered, entry.Attempts.IsUnderWay, _clock.NowMs);
        }

        /// <summary>Takes in the <c>result</c> of an answer, and returns the field if the command has taken effect.</summary>
        public Field? OnAnswer(Value id, Value result, RuleBook rules)
        {
            if (Find(id) is not { } entry) return null;
            if (result["field"].Kind != ValueKind.Map || result["outcome"] == "rejected")
            {
                OnProblem(id, Problem.Read(result));
                return null;
            }

            var done = new CommandResult(result, rules);
            _open.Remove(entry);
            _thread.Succeed(entry.Task, done);
            return done.Field;
        }

        public void OnProblem(Value id, Problem problem)
        {
            if (Find(id) is not { } entry) return;

            // The cluster has answered before, and lost the answer. It may be wrong about that once, while its clock is ahead.
            var isForgotten = problem.Details["reason"] == "forgotten";
            var isFinal = !problem.IsTransient || (isForgotten && entry.WasForgotten);
            entry.WasForgotten |= isForgotten;

            var retryAtMs = _clock.NowMs + Chance.AtLeast(problem.RetryAfterMs ?? RetryMs);
            entry.Attempts.Fail(problem, problem.MayHaveApplied || (isForgotten && isFinal), retryAtMs);
            if (isFinal) GiveUp(entry, problem);
        }

        public void Abandon(Problem problem)
        {
            while (_open.Count > 0) GiveUp(_open[0], problem);
        }

        private void SendDue()
        {
            if (!_connection.IsOpen) return;

            _busyFields.Clear();
            foreach (var entry in _open)
            {
                // Commands in flight together may be done in any order, and a later one for the same field may build on this one.
                var isFirstForField = _busyFields.Add(entry.Place);
                var now = _clock.NowMs;
                if (!isFirstForField || !entry.Attempts.IsDue(now) || entry.Attempts.IsOver(now)) continue;

                entry.Attempts.Begin();
                _connection.Send(entry.ToMessage(floor: _open[0].Number));
            }
        }

        private Entry? Find(Value id) => _open.Find(entry => id == entry.Id);

        private void GiveUp(Entry entry, Problem problem)
        {
            _open.Remove(entry);
            _thread.Fail(entry.Task, entry.Attempts.ToError(problem));
        }

        private sealed class Entry
        {
            private readonly Command _command;

            public Entry(ulong number, Place place, Command command, Attempts attempts) =>
                (Number, Place, _command, Attempts) = (number, place, command, attempts);

            public ulong Number { get; }

            public ulong Id => Number % Viewport.LookId;

            public Place Place { get; }

            public Attempts Attempts { get; }

            public TaskCompletionSource<CommandResult> Task { get; } = new();

            public bool WasForgotten { get; set; }

            public Value ToMessage(ulong floor) => _command.Keys
                .With("type", "command").With("id", Id).With("number", Number).With("floor", floor).With("x", Place.X).With("y", Place.Y);
        }
    }
}
