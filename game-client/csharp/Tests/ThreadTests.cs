using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Net.WebSockets;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    internal static class ThreadTests
    {
        private static readonly Place Here = new(1, 0);

        public static void CallbacksRunInsidePollWithoutAContext() => CallbacksRunInsidePoll();

        /// <summary>Unity and Godot have a context of their own on the main thread.</summary>
        public static void CallbacksRunInsidePollUnderAnEnginesContext()
        {
            SynchronizationContext.SetSynchronizationContext(new StoppedContext());
            try
            {
                CallbacksRunInsidePoll();
            }
            finally
            {
                SynchronizationContext.SetSynchronizationContext(null);
            }
        }

        public static void AnotherThreadIsRefused()
        {
            var fake = Fake.Playing();
            var other = Task.Factory.StartNew(() => fake.Client.Watch(0, 0, 1, 1), TaskCreationOptions.LongRunning);

            Assert.Throws<InvalidOperationException>(() => other.GetAwaiter().GetResult());
        }

        public static void AHandlerThatThrowsLosesNothing()
        {
            var fake = Fake.Playing();
            var blocks = new List<Block>();
            fake.Client.Watch(0, 0, 128, 64);
            fake.Client.Land.BlockChanged += block => blocks.Add(block.X == 0 ? throw new FormatException("the game's bug") : block);

            Assert.Throws<FormatException>(() => fake.Say("[[0,0,0,true,[3,'n1',9],[],[]],[0,1,0,true,[3,'n1',9],[],[]]]"));
            fake.Client.Poll();
            Assert.Sequence(blocks, new Block(0, 1, 0));
            Assert.Equal(ConnectionState.Open, fake.Client.Status.State);
        }

        public static void DisposingInAHandlerEndsEveryTask()
        {
            var fake = Fake.Playing();
            var (sent, queued) = (fake.Client.GiveAsync(Here, Command.Tend()), fake.Client.GiveAsync(Here, Command.Harvest()));
            var call = fake.Client.CallAsync("buy");
            fake.Client.TokenRenewed += _ => fake.Client.Dispose();
            fake.Say("{'type':'renewed','token':'newer'}");
            fake.Play(60_000);

            Assert.Failed(sent, "closed", mayHaveApplied: true);
            Assert.Failed(queued, "closed");
            Assert.Failed(call, "closed", mayHaveApplied: true);
            Assert.Equal((1, 1), (fake.Sockets.Count, fake.Fetches.Count));
            Assert.Throws<ObjectDisposedException>(() => fake.Client.CallAsync("buy"));
        }

        public static void ASocketStopsReadingWhileTheGameDoesNotPoll()
        {
            const int Count = 512, Size = 32 << 10;
            using var server = Flood(Enumerable.Range(0, Count).Select(nth => Enumerable.Repeat((byte)nth, Size).ToArray()));
            using var socket = new SystemSocket(new Gateway(server.Address).SocketAddress(area: null));

            // The server is always ahead of the game, so the inbox would grow if it could.
            for (var nth = 0; nth < Count; nth++)
            {
                var full = Math.Min(SystemSocket.InboxBytes, (Count - nth) * Size);
                Frames.Until("the inbox is full", () => socket.UnreadBytes >= full);

                Assert.That(socket.UnreadBytes <= SystemSocket.InboxBytes + (2 * Size), "the inbox is bounded");
                Assert.That(socket.TryReceive(out var message) && message[^1] == (byte)nth, "nothing is lost");
            }
        }

        public static void AMessageThatIsTooLongEndsTheSocket()
        {
            using var server = Flood(new[] { new byte[SystemSocket.MaxMessageBytes + 1] });
            using var socket = new SystemSocket(new Gateway(server.Address).SocketAddress(area: null));

            Frames.Until("the socket ends", () => socket.EndedBecause != null);
            Assert.Equal(("the gateway has sent a message that is too long", 0L), (socket.EndedBecause, socket.UnreadBytes));
        }

        /// <summary>Over real sockets, whose data arrives on the thread pool.</summary>
        private static void CallbacksRunInsidePoll()
        {
            using var server = Flood(new[]
            {
                MessagePackWriter.Write(Fake.Json("{'type':'welcome','cluster':'c','region':'eu','seed':1,'time_ms':1,'player':'scrat'}")),
                MessagePackWriter.Write(Fake.Json("{'type':'me','player':{'name':'scrat','acorns':1,'fields':0}}")),
            });
            using var client = new GameClient(server.Address);

            var (gameThread, isPolling) = (Environment.CurrentManagedThreadId, false);
            var callbacks = new ConcurrentDictionary<string, bool>();
            void Note(string name) => callbacks[name] = isPolling && Environment.CurrentManagedThreadId == gameThread;
            async Task Play()
            {
                await client.ConnectAsync("token");
                Note("socket task");
                await client.CallAsync("buy");
                Note("HTTP task");
            }

            client.StatusChanged += status => Note(status.State.ToString());
            client.MeChanged += _ => Note("me");
            var game = Play();
            Frames.Until("all callbacks have run", () =>
            {
                isPolling = true;
                client.Poll();
                isPolling = false;
                return game.IsCompleted && client.Me != null;
            });

            var inside = callbacks.Where(callback => callback.Value).Select(callback => callback.Key);
            Assert.Sequence(inside.Order(StringComparer.Ordinal), "Connecting", "HTTP task", "Open", "me", "socket task");
        }

        /// <summary>Sends the messages to each WebSocket, and answers any other request with an empty map.</summary>
        private static WebServer Flood(IEnumerable<byte[]> messages) => new(async context =>
        {
            if (!context.Request.IsWebSocketRequest)
            {
                WebServer.Answer(context, 200, Value.Map());
                return;
            }

            var socket = (await context.AcceptWebSocketAsync(null)).WebSocket;
            foreach (var message in messages) await socket.SendAsync(message, WebSocketMessageType.Binary, true, CancellationToken.None);
        });

        /// <summary>What is posted here never runs, so a test hangs if the SDK depends on it.</summary>
        private sealed class StoppedContext : SynchronizationContext
        {
            public override void Post(SendOrPostCallback d, object? state)
            {
            }
        }
    }
}
