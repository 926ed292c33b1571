using System;
using System.Diagnostics.CodeAnalysis;
using System.Net.Http;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>The network. It never calls back: the game's thread asks for what has arrived.</summary>
    internal interface ITransport : IDisposable
    {
        ISocket Open(Uri address);

        /// <summary>Does not fault: a failure is a reply with the status 0.</summary>
        Task<HttpReply> Fetch(Uri address, HttpRequest request, CancellationToken cancel);
    }

    /// <summary>A WebSocket. It takes messages at once, and sends them when it is open.</summary>
    internal interface ISocket : IDisposable
    {
        /// <summary>Why nothing more will arrive; null until then. Earlier messages can still be received.</summary>
        string? EndedBecause { get; }

        void Send(byte[] message);

        bool TryReceive([NotNullWhen(true)] out byte[]? message);
    }

    /// <summary>A request as it is sent to any gateway. It must not change between attempts, or a retry would not be recognized.</summary>
    internal sealed class HttpRequest
    {
        public HttpRequest(HttpMethod method, string path) => (Method, Path) = (method, path);

        public HttpMethod Method { get; }

        public string Path { get; }

        public string? Token { get; set; }

        /// <summary>The <c>Idempotency-Key</c>.</summary>
        public string? Key { get; set; }

        public string? Json { get; set; }

        /// <summary>Whether a socket does not serve it.</summary>
        public bool NeedsHttp { get; set; }

        /// <summary>The reason of a problem that the caller takes for an answer.</summary>
        public string? Tolerated { get; set; }
    }

    internal sealed class HttpReply
    {
        public HttpReply(int status, string body) => (Status, Body) = (status, body);

        public int Status { get; }

        /// <summary>With the status 0, what went wrong.</summary>
        public string Body { get; }
    }
}
