using System;
using System.Collections.Generic;

namespace IceFarm
{
    /// <summary>A lasting connection over sockets that come and go. It notices a lost gateway, and goes on at another.</summary>
    internal sealed partial class Connection
    {
        private const long WelcomeWithinMs = 5_000;

        /// <summary>The gateway of an earlier run may be gone, so it gets less time.</summary>
        private const long RememberedWithinMs = 1_500;

        /// <summary>The clients of a gateway lose it together, so they spread their next attempts over this time.</summary>
        private const int SpreadMs = 1_000;

        /// <summary>The end of a connection that has lasted this long counts as a first failure.</summary>
        private const long LastingMs = 5_000;

        /// <summary>With its jitter, the pause between two rounds grows to 30 s.</summary>
        private const long BackoffCapMs = 20_000;

        private readonly ITransport _transport;
        private readonly GatewayPool _pool;
        private readonly IClock _clock;
        private readonly Func<Value> _hello;
        private readonly HashSet<Gateway> _tried = new();
        private int _failedRounds;
        private Gateway _gateway;
        private ISocket? _socket;
        private Watchdog _watchdog = new(0);
        private long _openedAtMs;
        private long _welcomeByMs;
        private long _retryAtMs;
        private string? _namedArea;
        private bool _triesRemembered;

        /// <summary>Whether sockets name no area for now: a balancer would send it to the same full or frozen gateway again.</summary>
        private bool _omitsArea;

        public Connection(ITransport transport, GatewayPool pool, IClock clock, Func<Value> hello)
        {
            (_transport, _pool, _clock, _hello) = (transport, pool, clock, hello);
            _gateway = pool.Preferred;
            Areas = new AreaSelector(pool.First.Address);
            Status = new ConnectionStatus(ConnectionState.Closed, _gateway.Address);
        }

        /// <summary>A message other than <c>bye</c>. A <see cref="FormatException"/> from the handler ends the socket.</summary>
        public event Action<Value>? Received;

        public event Action<ConnectionStatus>? StatusChanged;

        public event Action<Problem>? Refused;

        /// <summary>A gateway has stopped answering, without closing the socket.</summary>
        public event Action<Gateway>? FellSilent;

        /// <summary>The cluster's time, and the round trip in which a gateway has read it.</summary>
        public event Action<long, long>? TimeSampled;

        public ConnectionStatus Status { get; private set; }

        public bool IsOpen => Status.State == ConnectionState.Open;

        public bool IsRunning => Status.State is not (ConnectionState.Closed or ConnectionState.Refused);

        /// <summary>Opens a socket, in place of any other.</summary>
        public void Start()
        {
            _socket?.Dispose();
            CancelMove();
            ForgetFailures();

            // An HTTP request may have failed over already.
            if (_pool.Preferred != _pool.First) Areas.OnFailOver();

            _gateway = _pool.At(Areas.Remembered) ?? _pool.Preferred;
            _triesRemembered = _gateway != _pool.Preferred;
            Open();
        }

        public void Close() => End(ConnectionState.Closed, null);

        public void Send(Value message) => _socket?.Send(MessagePackWriter.Write(message));

        /// <summary>Handles one message, and returns whether there was one.</summary>
        public bool Receive()
        {
            if (_socket == null) return false;

            // In this order, no message can slip in between an empty inbox and the end.
            var endedBecause = _socket.EndedBecause;
            if (!_socket.TryReceive(out var bytes))
            {
                if (endedBecause != null) FailOver(new Problem("unreachable", endedBecause));
                return false;
            }

            Take(bytes);
            return true;
        }

        public void Tick(bool owesMessage, bool savesPings)
        {
            var now = _clock.NowMs;
            switch (Status.State)
            {
                case ConnectionState.Waiting when now >= _retryAtMs:
                    Open();
                    break;
                case ConnectionState.Connecting when now >= _welcomeByMs:
                    LeaveSilentGateway();
                    break;
                case ConnectionState.Open:
                    var verdict = _watchdog.Check(now, owesMessage, savesPings);

                    // The pong repeats the id, and so tells its own round trip.
                    if (verdict == Watchdog.Verdict.Ping) Send(Value.Map(("type", "ping"), ("id", now & uint.MaxValue)));
                    if (verdict == Watchdog.Verdict.Leave) LeaveSilentGateway();
                    break;
            }
        }

        private void Open()
        {
            _openedAtMs = _clock.NowMs;
            _welcomeByMs = _openedAtMs + (_triesRemembered ? RememberedWithinMs : WelcomeWithinMs);
            _watchdog = new Watchdog(_openedAtMs);

            _namedArea = _omitsArea ? null : Areas.Area;
            _socket = _transport.Open(_gateway.SocketAddress(_namedArea));

            Send(_hello());
            Become(ConnectionState.Connecting, null);
        }

        private void Take(byte[] bytes)
        {
            _watchdog.OnMessage(_clock.NowMs);
            try
            {
                Handle(MessagePackReader.Read(bytes));
            }
            catch (FormatException error)
            {
                FailOver(new Problem("malformed", $"the gateway's message cannot be read: {error.Message}"));
            }
        }

        private void Handle(Value message)
        {
            var type = message.Kind == ValueKind.List ? null : message["type"].AsString();
            if (type == "bye")
            {
                OnBye(message);
            }
            else if (type == "welcome")
            {
                OnWelcome(message);
            }
            else if (type == "queued")
            {
                _welcomeByMs = _clock.NowMs + message["wait_ms"].AsLong() + WelcomeWithinMs;
            }
            else if (type == "pong")
            {
                SampleTime(message, (_clock.NowMs - message["id"].AsLong()) & uint.MaxValue);
            }
            else if (IsOpen)
            {
                if (type == "me" && Areas.Learn(message)) PlanMove();
                Received?.Invoke(message);
            }
        }

        private void OnWelcome(Value welcome)
        {
            _pool.OnWelcome(_gateway, welcome["region"].AsString());
            _pool.Learn(welcome["nodes"]);
            SampleTime(welcome, _clock.NowMs - _openedAtMs);

            _triesRemembered = false;
            Areas.OnWelcome(welcome, _namedArea, isMove: IsOpen);
            PlanMove();

            // The handler may start over with another socket.
            var socket = _socket;
            Received?.Invoke(welcome);
            if (socket == _socket) Become(ConnectionState.Open, null);
        }

        private void SampleTime(Value message, long roundTripMs) =>
            TimeSampled?.Invoke(UnixTime.Read(message["time_ms"]).ToUnixTimeMilliseconds(), roundTripMs);

        private void OnBye(Value bye)
        {
            var problem = Problem.Read(bye["problem"]);

            // A remembered address may have passed to another cluster, whose refusal and list mean nothing here.
            if (_triesRemembered)
            {
                FailOver(problem);
                return;
            }

            _pool.Learn(bye["nodes"]);

            // After the welcome, 400 concerns only one message.
            if (problem.Status is 401 or 403 || (problem.Status == 400 && !IsOpen))
            {
                End(ConnectionState.Refused, problem);
                Refused?.Invoke(problem);
            }
            else
            {
                FailOver(problem);
            }
        }

        private void LeaveSilentGateway()
        {
            FellSilent?.Invoke(_gateway);
            FailOver(new Problem("unreachable", "the gateway does not answer"), isSilent: true);
        }

        private void FailOver(Problem cause, bool isSilent = false)
        {
            var now = _clock.NowMs;
            var wasOpen = IsOpen;
            var hasLasted = wasOpen && now - _openedAtMs >= LastingMs;
            if (hasLasted) ForgetFailures();

            End(ConnectionState.Waiting, cause);
            _tried.Add(_gateway);
            _gateway.ReadyAtMs = now + Chance.AtLeast(cause.RetryAfterMs ?? 0);

            if (_triesRemembered)
            {
                _triesRemembered = false;
                _gateway = _pool.Preferred;
                _retryAtMs = now;
                return;
            }

            _omitsArea = isSilent || !hasLasted;
            _hasGreetedAgain = false;
            Areas.OnFailOver();

            // A gateway that stops has spread its clients out already.
            long waitMs = wasOpen && cause.Reason != "stopping" ? Chance.Below(SpreadMs) : 0;
            if (_pool.IsExhausted(_tried))
            {
                _tried.Clear();
                waitMs = Math.Max(waitMs, Chance.Backoff(_failedRounds++, BackoffCapMs));
            }

            _gateway = _pool.Choose(_tried);
            _retryAtMs = Math.Max(now + waitMs, _gateway.ReadyAtMs);
        }

        private void ForgetFailures()
        {
            _tried.Clear();
            _failedRounds = 0;
        }

        private void End(ConnectionState state, Problem? cause)
        {
            _socket?.Dispose();
            _socket = null;
            CancelMove();
            Become(state, cause);
        }

        private void Become(ConnectionState state, Problem? cause)
        {
            Status = new ConnectionStatus(state, _gateway.Address, cause);
            StatusChanged?.Invoke(Status);
        }
    }
}
