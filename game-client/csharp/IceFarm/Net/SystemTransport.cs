using System;
using System.Net;
using System.Net.Http;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>The network of <c>System.Net</c>. Its work runs on the thread pool, so not even a name lookup holds up a frame.</summary>
    internal sealed class SystemTransport : ITransport
    {
        /// <summary>Firewalls such as AWS WAF refuse a request without one, and <c>System.Net</c> sends none by itself.</summary>
        public const string UserAgent = "icefarm-csharp";

        private const int MaxReplyBytes = 1 << 20;

        private readonly HttpClient _http;

        /// <summary>
        /// Begins one request at a time. Unity's handler waits under a lock for another thread of the pool, so a burst would block all of
        /// them for seconds.
        /// </summary>
        private readonly TaskScheduler _starter = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        public SystemTransport(HttpClientHandler? handler = null)
        {
            handler ??= new HttpClientHandler();
            handler.AllowAutoRedirect = false;
            _http = new HttpClient(handler) { MaxResponseContentBufferSize = MaxReplyBytes };
        }

        public ISocket Open(Uri address) => new SystemSocket(address);

        public Task<HttpReply> Fetch(Uri address, HttpRequest request, CancellationToken cancel) => Task.Factory
            .StartNew(() => Send(address, request, cancel), CancellationToken.None, TaskCreationOptions.HideScheduler, _starter)
            .Unwrap();

        public void Dispose() => _http.Dispose();

        private async Task<HttpReply> Send(Uri address, HttpRequest request, CancellationToken cancel)
        {
            try
            {
                // Each route to a host has its own limit. Unity's handler ignores the system's proxy, and other handlers use it.
                RaiseConnectionLimit(address, proxy: null);
                RaiseConnectionLimit(address, WebRequest.DefaultWebProxy);

                using var message = new HttpRequestMessage(request.Method, address);
                message.Headers.Add("User-Agent", UserAgent);

                // Escaping leaves a real token as it is. The gateway gets to refuse any other.
                if (request.Token != null) message.Headers.Add("Authorization", $"Bearer {Uri.EscapeDataString(request.Token)}");
                if (request.Key != null) message.Headers.Add("Idempotency-Key", request.Key);
                if (request.Json != null) message.Content = new StringContent(request.Json, Encoding.UTF8, "application/json");

                using var response = await _http.SendAsync(message, cancel);
                return new HttpReply((int)response.StatusCode, Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync()));
            }
            catch (Exception error)
            {
                // Each runtime has its own exceptions for a failed connection.
                return new HttpReply(0, error.Message);
            }
        }

        /// <summary>
        /// Unity opens two connections to a host, so two slow calls would hold up all other requests. Its <c>MaxConnectionsPerServer</c>
        /// throws, and the default limit belongs to the game. An idle host's limit is forgotten, so every request sets it.
        /// </summary>
        private static void RaiseConnectionLimit(Uri address, IWebProxy? proxy)
        {
            try
            {
                var host = ServicePointManager.FindServicePoint(address, proxy);
                if (host.ConnectionLimit < HttpQueue.Capacity) host.ConnectionLimit = HttpQueue.Capacity;
            }
            catch (NotSupportedException)
            {
                // .NET has no such limit, and its HttpClient knows more kinds of proxy than this older interface.
            }
        }
    }
}
