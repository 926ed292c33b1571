using System;

namespace IceFarm
{
    // The move to the neighbours' gateway. The socket in use stays until a second one has been welcomed.
    internal sealed partial class Connection
    {
        /// <summary>The first pause after a move that came at a bad moment. It doubles, so a busy client costs little.</summary>
        private const long MoveAgainMs = 1_000;

        private Move? _move;
        private long _moveAtMs = long.MaxValue;
        private long _movePauseMs;

        public AreaSelector Areas { get; } = new();

        /// <summary>Begins or ends a move. Requests in the tunnel would fail with their socket, so they put it off.</summary>
        public void TickMove(bool hasTunnelledRequests)
        {
            if (_clock.NowMs >= _moveAtMs) BeginMove();
            if (_move is not { } move) return;

            var hasEnded = move.Socket.EndedBecause != null;
            if (hasEnded || !move.Socket.TryReceive(out var bytes))
            {
                if (hasEnded || _clock.NowMs - move.OpenedAtMs >= WelcomeWithinMs) CancelMove();
                return;
            }

            if (!IsAcceptable(bytes))
            {
                CancelMove();
                return;
            }

            // Only a hello can tell the new gateway of an answer that has come meanwhile.
            if (hasTunnelledRequests || move.Hello != _hello())
            {
                CancelMove();
                _moveAtMs = _clock.NowMs + _movePauseMs;
                _movePauseMs *= 2;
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
            if (Areas.Target(_gateway, _pool, _tried) is not { } target || target.ReadyAtMs > _clock.NowMs) return;

            var socket = _transport.Open(target.SocketAddress(Areas.Area));
            _move = new Move(target, socket) { Area = Areas.Area, Hello = _hello(), OpenedAtMs = _clock.NowMs };
            socket.Send(MessagePackWriter.Write(_move.Hello));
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
