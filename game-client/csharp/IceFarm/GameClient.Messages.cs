using System.Threading.Tasks;

namespace IceFarm
{
    // The client's side of docs/protocol.md: the hello, and where each message of the gateway goes.
    public sealed partial class GameClient
    {
        private const int Protocol = 1;

        /// <summary>With a command's number, it identifies the command at every gateway.</summary>
        private readonly string _instance = Chance.NewId();
        private TaskCompletionSource<bool>? _connecting;
        private Welcome? _welcome;
        private Value _meReceipt;

        private Value Hello()
        {
            _viewport.IsScreen = WatchesScreen;
            Value screen = WatchesScreen ? true : Value.Null;
            return Value.Sparse(
                ("type", "hello"),
                ("protocol", Protocol),
                ("client", _instance),
                ("token", _api.Token),
                ("renews", true),
                ("resumes", _welcome != null),
                ("waits", true),
                ("screen", screen),
                ("quiet", screen),
                ("seen", _seen.ToValue()),
                ("follows", _api.Token == null ? Value.List("documents") : Value.List("me", "documents")));
        }

        /// <summary>Messages of other types are ignored, as the protocol demands.</summary>
        private void OnMessage(Value message)
        {
            if (message.Kind == ValueKind.List)
            {
                foreach (var frame in message.Items) _viewport.OnFrame(frame, Welcomed.Rules);
                return;
            }

            switch (message["type"].AsString())
            {
                case "welcome": OnWelcome(message); break;
                case "renewed": OnRenewed(new Credentials(Player ?? "", message)); break;
                case "me": OnMe(message); break;
                case "document": Shared.OnDocument(message); break;
                case "lines": _listener.OnLines(message, Welcomed.Rules); break;
                case "looking": _viewport.OnLooking(); break;
                case "answer": OnAnswer(message["id"], message["result"]); break;
                case "response": _tunnel.OnResponse(message); break;
                case "problem": OnProblem(message["id"], Problem.Read(message["problem"])); break;
            }
        }

        private void OnWelcome(Value message)
        {
            var (previous, welcome) = (_welcome, new Welcome(message, _welcome));
            var hasNewRules = previous != null && previous.Rules.Content != message["rules"];
            welcome.Rules.Replace(message["rules"]);
            _welcome = welcome;

            if (previous != null && previous.Cluster != welcome.Cluster) ForgetWorld();
            if (previous?.Player != welcome.Player) Me = null;
            if (hasNewRules) AnnounceRules();

            _tunnel.IsEnabled = TunnelsRequests && welcome.SupportsRequests;
            _viewport.OnWelcome();
            Shared.OnWelcome(welcome);
            _listener.OnWelcome(welcome);
            _commands.OnWelcome();
            if (_connecting != null) _thread.Succeed(_connecting, true);
            _connecting = null;
        }

        /// <summary>Versions and slots mean nothing in another cluster, and requests for the old one must not reach it.</summary>
        private void ForgetWorld()
        {
            Me = null;
            Land.Drop(_ => true);
            _commands.Abandon(Problem.Replaced);
            _http.Abandon(Problem.Replaced);
            _thread.Post(() => WorldReplaced?.Invoke());

            // The hello has named slots of the old cluster, and the gateway would hold land back while it waits for them.
            if (_seen.IsEmpty) return;
            _seen.Clear();
            _connection.Start();
        }

        private void OnRenewed(Credentials credentials)
        {
            _api.Token = credentials.Token;
            _thread.Post(() => TokenRenewed?.Invoke(credentials));
        }

        private void OnMe(Value message)
        {
            // Two sockets overlap during a move, so the new one may begin with a state that the old one has passed.
            var receipt = message["receipt"];
            var isComparable = Me != null && !receipt.IsNull && receipt["shard"] == _meReceipt["shard"];
            if (isComparable && receipt["slot"].AsULong() < _meReceipt["slot"].AsULong()) return;

            var me = new PlayerState(message);
            _meReceipt = receipt;
            Me = me;
            _thread.Post(() => MeChanged?.Invoke(me));
        }

        private void OnAnswer(Value id, Value result)
        {
            _seen.Note(result);
            if (_commands.OnAnswer(id, result, Welcomed.Rules) is { } field) Land.Learn(field, LogPosition.OfAnswer(result["receipt"]));
        }

        private void OnProblem(Value id, Problem problem)
        {
            if (id.IsNull) Report(problem);
            else if (id == Viewport.LookId) _viewport.OnProblem(problem);
            else if (id == SharedDocuments.FollowId) Shared.OnProblem(problem);
            else if (!_listener.OnProblem(id, problem) && !_tunnel.OnProblem(id)) _commands.OnProblem(id, problem);
        }

        /// <summary>No gateway will answer on the socket any more.</summary>
        private void EndSession(Problem problem)
        {
            _commands.Abandon(problem);
            if (_connecting != null) _thread.Fail(_connecting, new GameException(problem));
            _connecting = null;
        }

        private void Report(Problem problem) => _thread.Post(() => ProblemReported?.Invoke(new GameException(problem)));

        private void AnnounceRules() => _thread.Post(() => RulesChanged?.Invoke());
    }
}
