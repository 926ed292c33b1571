using System;
using System.Net.Http;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>The network of <c>System.Net</c>. Its work runs on the thread pool, so not even a name lookup holds up a frame.</summary>
    internal sealed class SystemTransport : ITransport
    {
        private const int MaxReplyBytes = 1 << 20;

        private readonly HttpClient _http = new(new HttpClientHandler { AllowAutoRedirect = false })
        {
            MaxResponseContentBufferSize = MaxReplyBytes,
        };

        public ISocket Open(Uri address) => new SystemSocket(address);

        public Task<HttpReply> Fetch(Uri address, HttpRequest request, CancellationToken cancel) => Task.Run(async () =>
        {
            try
            {
                using var message = new HttpRequestMessage(request.Method, address);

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
        });

        public void Dispose() => _http.Dispose();
    }
}
