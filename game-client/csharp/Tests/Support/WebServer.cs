using System;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>An HTTP server on a free port of loopback.</summary>
    internal sealed class WebServer : IDisposable
    {
        private readonly HttpListener _listener = new();

        public WebServer(Func<HttpListenerContext, Task> handle)
        {
            // HttpListener cannot choose a port by itself.
            using (var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))
            {
                probe.Bind(new IPEndPoint(IPAddress.Loopback, 0));
                Address = $"http://{probe.LocalEndPoint}";
            }

            _listener.Prefixes.Add($"{Address}/");
            _listener.Start();
            _ = Task.Run(async () =>
            {
                while (_listener.IsListening)
                {
                    var context = await _listener.GetContextAsync();
                    _ = Task.Run(() => handle(context));
                }
            });
        }

        public string Address { get; }

        public static void Answer(HttpListenerContext context, int status, Value body)
        {
            context.Response.StatusCode = status;
            context.Response.ContentType = "application/json";
            context.Response.Close(Encoding.UTF8.GetBytes(body.ToString()), willBlock: true);
        }

        public void Dispose() => _listener.Close();
    }
}
