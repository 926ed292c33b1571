using System.Collections.Generic;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>Carries requests of the HTTP API over the open WebSocket.</summary>
    internal sealed class Tunnel
    {
        /// <summary>The status of a reply for which the socket has done nothing. HTTP may still serve the request.</summary>
        public const int NotServed = -1;

        /// <summary>The ids of commands and views are lower.</summary>
        private const long FirstId = 0xa000_0000, IdCount = 1 << 28;

        /// <summary>The gateway's limits.</summary>
        private const int MaxOpen = 8, MaxMessageBytes = 16 << 10;

        private readonly Connection _connection;
        private readonly Dictionary<long, TaskCompletionSource<HttpReply>> _open = new();
        private long _count;

        public Tunnel(Connection connection)
        {
            _connection = connection;
            connection.StatusChanged += _ => FailAll();
        }

        /// <summary>Whether the game wants it, and the gateway supports it.</summary>
        public bool IsEnabled { get; set; }

        public bool IsBusy => _open.Count > 0;

        /// <summary>Null if the request must go over HTTP.</summary>
        public Task<HttpReply>? TrySend(Gateway gateway, HttpRequest request)
        {
            var isOpen = IsEnabled && _connection.IsOpen && _connection.Status.Gateway == gateway.Address;
            if (!isOpen || _open.Count >= MaxOpen || request.NeedsHttp) return null;

            var id = FirstId + (_count++ % IdCount);
            var message = Value.Sparse(
                ("type", "request"), ("id", id), ("method", request.Method.Method), ("path", request.Path),
                ("token", request.Token), ("key", request.Key), ("body", request.Json));
            if (MessagePackWriter.Write(message).Length > MaxMessageBytes) return null;

            _connection.Send(message);
            _open[id] = new TaskCompletionSource<HttpReply>();
            return _open[id].Task;
        }

        public void OnResponse(Value response) =>
            End(response["id"], new HttpReply(response["status"].AsInt(), response["body"].AsString()));

        /// <summary>Returns whether the id is that of a request.</summary>
        public bool OnProblem(Value id) => End(id, new HttpReply(NotServed, ""));

        private bool End(Value id, HttpReply reply) => _open.Remove(id.AsLong(), out var open) && open.TrySetResult(reply);

        private void FailAll()
        {
            foreach (var open in _open.Values) open.SetResult(new HttpReply(0, "the WebSocket has ended"));
            _open.Clear();
        }
    }
}
