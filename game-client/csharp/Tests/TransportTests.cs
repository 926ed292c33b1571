using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>What the runtime's own <c>System.Net</c> does with the SDK's requests.</summary>
    internal static class TransportTests
    {
        public static void RequestsAndSocketsHaveAUserAgent()
        {
            var agents = new ConcurrentDictionary<string, string?>();
            using var server = new WebServer(context =>
            {
                agents[context.Request.Url!.AbsolutePath] = context.Request.UserAgent;
                WebServer.Answer(context, 200, Value.Map());
                return Task.CompletedTask;
            });
            using var client = new GameClient(new[] { server.Address }, UnityTransport.Create(), new SystemClock());

            client.Await(client.CallAsync("buy"));
            _ = client.ConnectAsync();
            Frames.Until("the socket's request arrives", () => agents.ContainsKey("/v1/ws"), client);

            Assert.Equal("icefarm-csharp", agents["/v1/calls/buy"]);
            Assert.Equal("icefarm-csharp", agents["/v1/ws"]);
        }

        public static void SlowCallsHoldUpNoOtherRequest()
        {
            var held = new ConcurrentQueue<Action>();
            using var server = new WebServer(context =>
            {
                void Answer() => WebServer.Answer(context, 200, Value.Map(("result", true)));
                if (context.Request.RawUrl == "/v1/calls/slow") held.Enqueue(Answer);
                else Answer();
                return Task.CompletedTask;
            });
            using var transport = UnityTransport.Create();
            Task<HttpReply> Call(string path) => transport.Fetch(
                new Uri(server.Address + path), new HttpRequest(HttpMethod.Post, path) { Json = "null" }, CancellationToken.None);

            var slow = Enumerable.Range(1, HttpQueue.Capacity - 1).Select(_ => Call("/v1/calls/slow")).ToList();
            Frames.Until("all slow calls are at the server", () => held.Count == slow.Count);
            var fast = Call("/v1/calls/fast");
            Frames.Until("the fast call ends", () => fast.IsCompleted);

            foreach (var answer in held) answer();
            Frames.Until("the slow calls end", () => slow.All(call => call.IsCompleted));
            Assert.Sequence(slow.Append(fast).Select(call => call.Result.Status).Distinct(), 200);
        }

        public static void SlowCallsHoldUpNoOtherRequestOnADeviceWithAProxy()
        {
            var before = WebRequest.DefaultWebProxy;
            WebRequest.DefaultWebProxy = new ServerAsProxy();
            try
            {
                SlowCallsHoldUpNoOtherRequest();
            }
            finally
            {
                WebRequest.DefaultWebProxy = before;
            }
        }

        /// <summary>Names each server as its own proxy. A <c>WebProxy</c> would bypass loopback.</summary>
        private sealed class ServerAsProxy : IWebProxy
        {
            public ICredentials? Credentials { get; set; }

            public Uri GetProxy(Uri destination) => new(destination, "/");

            public bool IsBypassed(Uri host) => false;
        }
    }
}
