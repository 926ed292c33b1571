using System;
using System.Linq;

namespace IceFarm
{
    // The move to the neighbours' gateway. The socket in use stays until a second one has been welcomed.
    internal sealed partial class Connection
    {
        /// <summary>The first pause after a move that came at a bad moment. It doubles, so a busy client costs little.</summary>
        private const long MoveAgainMs = 1_000;
        private const long LongestMovePauseMs = 60_000;

        /// <summary>Balancers and gateways have noticed a lost gateway by then. Clients wait up to twice as long.</summary>
        private const int GreetAgainMs = 30_000;

        private Move? _move;
        private long _moveAtMs = long.MaxValue;
        private long _movePauseMs;
        private long _greetAtMs = long.MaxValue;
        private bool _hasGreetedAgain;

        public AreaSelector Areas { get; }

        /// <summary>Begins or ends a move. Requests in the tunnel would fail with their socket, so they put it off.</summary>
        public void TickMove(bool hasTunnelledRequests)
        {
            if (_clock.NowMs >= _greetAtMs) GreetAgain();
            if (_clock.NowMs >= _moveAtMs) BeginMove();
            if (_move is not { } move) return;

            var hasEnded = move.Socket.EndedBecause != null;
            if (hasEnded || !move.Socket.TryReceive(out var bytes))
            {
                if (hasEnded || _clock.NowMs - move.OpenedAtMs >= WelcomeWithinMs) GreetLater();
                return;
            }

            if (!IsAcceptable(bytes))
            {
                GreetLater();
                return;
            }

            // Only a hello can tell the new gateway of an answer that has come meanwhile.
            if (hasTunnelledRequests || move.Hello != _hello())
            {
                CancelMove();
                _moveAtMs = _clock.NowMs + _movePauseMs;
                _movePauseMs = Math.Min(_movePauseMs * 2, LongestMovePauseMs);
                return;
            }

            FinishMove(move, bytes);
        }

        private void PlanMove()
        {
            CancelMove();
            _moveAtMs = _clock.NowMs;
            _movePauseMs = MoveAgainMs;
            Areas.Report(_gateway, _pool.OwnRegion);
        }

        private void BeginMove()
        {
            CancelMove();
            if (Areas.Target(_gateway, _pool) is not { } target) return;

            var hasFailed = target != _gateway && _tried.Any(gateway => gateway.Address == target.Address);
            if (_omitsArea || hasFailed || target.ReadyAtMs > _clock.NowMs)
            {
                GreetLater();
                return;
            }

            var socket = _transport.Open(target.SocketAddress(Areas.Area));
            _move = new Move(target, socket) { Area = Areas.Area, Hello = _hello(), OpenedAtMs = _clock.NowMs };
            socket.Send(MessagePackWriter.Write(_move.Hello.With("moves", true)));
        }

        /// <summary>Only once per loss, because the better gateway may stay out of reach.</summary>
        private void GreetLater()
        {
            CancelMove();
            if (!_hasGreetedAgain) _greetAtMs = _clock.NowMs + GreetAgainMs + Chance.Below(GreetAgainMs);
        }

        /// <summary>Names the area to the current gateway again, for a fresh <c>better</c>.</summary>
        private void GreetAgain()
        {
            _hasGreetedAgain = true;
            _omitsArea = false;
            ForgetFailures();
            Areas.ForgetNamed();
            BeginMove();
        }

        private bool IsAcceptable(byte[] message)
        {
            try
            {
                return Areas.Accepts(MessagePackReader.Read(message));
            }
            catch (FormatException)
            {
                return false;
            }
        }

        /// <summary>To the client this is a reconnect: unanswered commands are sent again under their numbers.</summary>
        private void FinishMove(Move move, byte[] welcome)
        {
            _move = null;
            _socket?.Dispose();

            _socket = move.Socket;
            _gateway = move.Gateway;
            _namedArea = move.Area;
            _openedAtMs = move.OpenedAtMs;
            _watchdog = new Watchdog(_clock.NowMs);
            Take(welcome);
        }

        private void CancelMove()
        {
            _move?.Socket.Dispose();
            _move = null;
            _moveAtMs = long.MaxValue;
            _greetAtMs = long.MaxValue;
        }

        private sealed class Move
        {
            public Move(Gateway gateway, ISocket socket)
            {
                Gateway = gateway;
                Socket = socket;
            }

            public Gateway Gateway { get; }

            public ISocket Socket { get; }

            public string? Area { get; set; }

            public Value Hello { get; set; }

            public long OpenedAtMs { get; set; }
        }
    }
}
