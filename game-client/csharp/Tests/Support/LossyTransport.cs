using System;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>
    /// The real network, which can lose what one gateway sends. A kill alone rarely falls between a request's effect and its answer; with
    /// this it always does.
    /// </summary>
    internal sealed class LossyTransport : ITransport
    {
        private readonly SystemTransport _real = UnityTransport.Create();
        private readonly TaskCompletionSource<bool> _reset = new();
        private int? _mutedPort;

        public void Mute(string gateway) => _mutedPort = new Uri(gateway).Port;

        /// <summary>Lets the HTTP requests whose replies were lost see their connections end.</summary>
        public void ResetMutedRequests() => _reset.SetResult(true);

        public ISocket Open(Uri address) => new Socket(_real.Open(address), () => address.Port == _mutedPort);

        public async Task<HttpReply> Fetch(Uri address, HttpRequest request, CancellationToken cancel)
        {
            var reply = await _real.Fetch(address, request, cancel);
            if (address.Port != _mutedPort) return reply;

            await _reset.Task;
            return new HttpReply(0, "reset");
        }

        public void Dispose() => _real.Dispose();

        private sealed class Socket : ISocket
        {
            private readonly ISocket _real;
            private readonly Func<bool> _isMuted;

            public Socket(ISocket real, Func<bool> isMuted) => (_real, _isMuted) = (real, isMuted);

            public string? EndedBecause => _real.EndedBecause;

            public void Send(byte[] message) => _real.Send(message);

            public bool TryReceive([NotNullWhen(true)] out byte[]? message) => _real.TryReceive(out message) && !_isMuted();

            public void Dispose() => _real.Dispose();
        }
    }
}
