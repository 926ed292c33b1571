using System;
using System.Collections.Concurrent;
using System.IO;
using System.Net;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>A studio's own server. It sells items, however often it is asked, and keeps dire wolves off the land.</summary>
    internal sealed class GameServer : IDisposable
    {
        public const int Price = 7;

        /// <summary>What this game adds to a world file.</summary>
        public const string World = @"
            [[collections]]
            name = 'inventory'
            on = 'player'
            read = 'owner'
            write = 'service'
            max_bytes = 1024

            [[collections]]
            name = 'settings'
            on = 'player'
            read = 'owner'
            write = 'owner'
            max_bytes = 1024

            [[collections]]
            name = 'chest'
            on = 'key'
            read = 'readers'
            write = 'service'
            max_bytes = 1024

            [[channels]]
            name = 'board'
            on = 'key'
            read = 'readers'
            post = 'readers'
            readers = 'chest'
            keep = 3
            max_bytes = 64

            [[guards]]
            verbs = ['claim']
            when_silent = 'refuse'
        ";

        private readonly WebServer _server;

        public GameServer() => _server = new WebServer(Handle);

        public string Address => _server.Address;

        /// <summary>The item of each purchase that a gateway has passed on.</summary>
        public ConcurrentQueue<string> Orders { get; } = new();

        /// <summary>Purchases are not answered before this task ends.</summary>
        public Task Pause { get; set; } = Task.CompletedTask;

        public void Dispose() => _server.Dispose();

        private async Task Handle(HttpListenerContext context)
        {
            using var body = new StreamReader(context.Request.InputStream);
            var request = Value.Parse(await body.ReadToEndAsync());

            if (request["type"] == "guard")
            {
                var isWolf = request["arguments"]["character"] == "dire-wolf";
                WebServer.Answer(context, 200, isWolf ? Value.Map(("refuse", "No wolves, s'il vous plaît")) : Value.Map(("allow", true)));
            }
            else if (request["name"] == "share")
            {
                WebServer.Answer(context, 200, Value.Map(("change", Value.Map(("shared", request["arguments"])))));
            }
            else if (request["name"] == "buy")
            {
                WebServer.Answer(context, 200, await Sell(request["arguments"]["item"].AsString()));
            }
            else
            {
                WebServer.Answer(context, request["name"] == "crash" ? 500 : 404, Value.Null);
            }
        }

        private async Task<Value> Sell(string item)
        {
            var pause = Pause;
            Orders.Enqueue(item);
            await pause;
            if (item == "moon") return Value.Map(("refuse", "Sold out"));

            var documents = Value.Map(("inventory", Value.Map(("value", Value.Map(("latest", item))))));
            return Value.Map(("result", Value.Map(("sold", item))), ("change", Value.Map(("charge", Price), ("documents", documents))));
        }
    }
}
