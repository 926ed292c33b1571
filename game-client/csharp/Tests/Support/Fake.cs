using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>A client whose network and clock are the test's.</summary>
    internal sealed class Fake : ITransport, IClock
    {
        public const string Rules =
            "{'characters':[{'name':'sloth'}],'crops':[{'name':'lichen'}],'buildings':[{'name':'hut'}]," +
            "'collections':[{'name':'chest','on':'key'}],'channels':[{'name':'town','keep':3}]}";

        private const int FrameMs = 50;

        public Fake() => Client = new GameClient(new[] { "http://a", "http://b" }, this, this);

        public GameClient Client { get; }

        public long NowMs { get; set; }

        public List<FakeSocket> Sockets { get; } = new();

        public List<FakeFetch> Fetches { get; } = new();

        /// <summary>How long the process is frozen right after it has begun an HTTP request.</summary>
        public long FreezeMs { get; set; }

        public FakeSocket Socket => Sockets[^1];

        /// <summary>JSON with single quotes, since C# 9 has no raw strings. A backtick is a quote inside a string.</summary>
        public static Value Json(string text) => Value.Parse(text.Replace('\'', '"').Replace("`", "\\\""));

        /// <summary>The player scrat, welcomed at gateway a.</summary>
        public static Fake Playing(string nodes = "[]")
        {
            var fake = new Fake();
            fake.Client.ConnectAsync("token");
            fake.Welcome(nodes: nodes);
            return fake;
        }

        public void Welcome(string cluster = "c1", string nodes = "[]", string features = "['shared']", string more = "") => Say(
            $"{{'type':'welcome','cluster':'{cluster}','region':'eu','seed':1,'time_ms':5000,'player':'scrat'," +
            $"'rules':{Rules},'nodes':{nodes},'features':{features}{more}}}");

        public void Say(string message) => Say(MessagePackWriter.Write(Json(message)));

        public void Say(byte[] message)
        {
            Socket.Inbox.Enqueue(message);
            Client.Poll();
        }

        /// <summary>Answers a command as done, in slot 9 of shard 3.</summary>
        public void Answer(Value command, int version = 1) => Say(
            $"{{'type':'answer','id':{command["id"]},'number':{command["number"]},'result':{{'outcome':'claimed'," +
            $"'field':{{'x':{command["x"]},'y':{command["y"]},'version':{version},'owner':'scrat'}},'receipt':{{'shard':3,'slot':9}}}}}}");

        /// <summary>Ends the socket, and plays until the client opens the next one. Returns how long that took.</summary>
        public long LoseSocket()
        {
            Socket.EndedBecause = "reset";
            return UntilNextSocket();
        }

        public void Reconnect(string cluster = "c1")
        {
            LoseSocket();
            Welcome(cluster);
        }

        public long UntilNextSocket() => UntilMore(() => Sockets.Count);

        public long UntilNextFetch() => UntilMore(() => Fetches.Count);

        public long UntilMore(Func<int> count)
        {
            var before = count();
            return Until(() => count() > before);
        }

        /// <summary>Plays frames until the condition holds, for at most a quarter of an hour. Returns how long that took.</summary>
        public long Until(Func<bool> condition)
        {
            var start = NowMs;
            for (Client.Poll(); !condition(); Client.Poll())
            {
                Assert.That(NowMs - start < 900_000, "the condition comes true");
                NowMs += FrameMs;
            }

            return NowMs - start;
        }

        public void Play(long ms)
        {
            var end = NowMs + ms;
            Until(() => NowMs >= end);
        }

        /// <summary>Answers the latest HTTP request. The status 0 is a lost connection.</summary>
        public void Reply(int status, string body = "")
        {
            Fetches[^1].Reply.SetResult(new HttpReply(status, body.Replace('\'', '"')));
            Client.Poll();
        }

        public ISocket Open(Uri address)
        {
            Sockets.Add(new FakeSocket(address));
            return Socket;
        }

        public Task<HttpReply> Fetch(Uri address, HttpRequest request, CancellationToken cancel)
        {
            Fetches.Add(new FakeFetch(address, request));
            NowMs += FreezeMs;
            return Fetches[^1].Reply.Task;
        }

        public void Dispose() => Sockets.ForEach(socket => socket.Dispose());
    }

    internal sealed class FakeSocket : ISocket
    {
        private readonly List<Value> _sent = new();

        public FakeSocket(Uri address) => Address = address;

        public Uri Address { get; }

        public string Host => Address.Host;

        public Queue<byte[]> Inbox { get; } = new();

        public string? EndedBecause { get; set; }

        public bool AnswersPings { get; set; } = true;

        public bool IsDisposed { get; private set; }

        public Value Hello => _sent[0];

        public List<Value> Commands => Sent("command");

        public List<Value> Sent(string type) => _sent.Where(message => message["type"] == type).ToList();

        public void Send(byte[] message)
        {
            _sent.Add(MessagePackReader.Read(message));
            if (AnswersPings && _sent[^1]["type"] == "ping") Pong(timeMs: 1);
        }

        /// <summary>Answers the latest ping.</summary>
        public void Pong(long timeMs) =>
            Inbox.Enqueue(MessagePackWriter.Write(Value.Map(("type", "pong"), ("id", Sent("ping")[^1]["id"]), ("time_ms", timeMs))));

        public bool TryReceive([NotNullWhen(true)] out byte[]? message) => Inbox.TryDequeue(out message);

        public void Dispose() => IsDisposed = true;
    }

    internal sealed class FakeFetch
    {
        public FakeFetch(Uri address, HttpRequest request) => (Address, Request) = (address, request);

        public Uri Address { get; }

        public HttpRequest Request { get; }

        public TaskCompletionSource<HttpReply> Reply { get; } = new();
    }
}
