using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm.Tests
{
    internal static class ConnectionTests
    {
        private static readonly Place Here = new(1, 0);

        public static void FailoverStaysNearAndThenBacksOff()
        {
            var fake = Fake.Playing(nodes:
                "[{'http':'http://far','region':'us'},{'http':'http://backup','region':'eu','backup':true}," +
                "{'http':'http://near','region':'eu'},{'http':'ftp://nonsense','region':'eu'}]");
            var waits = Enumerable.Range(0, 40).Select(_ => fake.LoseSocket()).ToList();

            Assert.Sequence(fake.Sockets.Take(5).Select(socket => socket.Host), "a", "near", "backup", "b", "far");
            Assert.That(waits[4] is >= 250 and <= 500 && waits[39] is >= 20_000 and <= 30_050, "the pause between rounds grows to a cap");
            Assert.That(fake.Sockets.SkipLast(1).All(socket => socket.IsDisposed), "no socket is left open");
        }

        public static void ClientsOfALostGatewaySpreadOut()
        {
            var waits = Enumerable.Range(0, 100).Select(_ => Fake.Playing().LoseSocket()).ToList();
            Assert.That(waits.Min() < 300 && waits.Max() is > 700 and <= 1_000, "the waits cover a second");
        }

        public static void AGatewayIsLeftAloneForAsLongAsItAsks()
        {
            var fake = Fake.Playing();
            fake.Say("{'type':'bye','problem':{'type':'urn:unavailable','status':503,'retry_after_ms':60000}}");
            while (fake.NowMs < 50_000) fake.LoseSocket();

            Assert.Sequence(fake.Sockets.Skip(1).Select(socket => socket.Host).Distinct(), "b");
        }

        public static void AQueuedClientWaitsForItsWelcome()
        {
            var fake = Fake.Playing();
            fake.LoseSocket();
            fake.Say("{'type':'queued','wait_ms':10000}");

            Assert.That(fake.Socket.Hello["waits"] == true, "the hello says so");
            Assert.That(fake.UntilNextSocket() is >= 14_000 and <= 16_000, "the client waits that much longer");
        }

        public static void ASilentGatewayIsLeftWithinFiveSeconds()
        {
            var fake = Fake.Playing();
            fake.Socket.AnswersPings = false;
            fake.Client.GiveAsync(Here, Command.Tend());

            Assert.That(fake.UntilNextSocket() is >= 4_000 and <= 5_000, "the client moves on in time");
        }

        public static void AnIdleOrPausedGameKeepsItsSocket()
        {
            var fake = Fake.Playing();
            fake.Play(100_000);
            Assert.Equal(5, fake.Socket.Sent("ping").Count);

            fake.Client.Watch(0, 0, 1, 1);
            fake.NowMs += 100_000;
            fake.Play(10_000);
            Assert.Equal(1, fake.Sockets.Count);
        }

        public static void TheNextHelloHasTheRenewedTokenAndWhatWasSeen()
        {
            var fake = Fake.Playing();
            var renewals = new List<Credentials>();
            fake.Client.TokenRenewed += renewals.Add;

            fake.Say("{'type':'renewed','token':'newer','recovery_code':'CODE'}");
            fake.Client.GiveAsync(Here, Command.Tend());
            fake.Answer(fake.Socket.Commands[0]);
            fake.LoseSocket();

            Assert.Sequence(renewals.Select(it => $"{it.Player} {it.Token} {it.RecoveryCode}"), "scrat newer CODE");
            var hello = fake.Socket.Hello;
            Assert.Json("['newer',true,[[3,9]]]", Value.List(hello["token"], hello["resumes"], hello["seen"]));
        }

        public static void ARefusalEndsTheConnectionUntilThereIsAnotherToken()
        {
            var fake = Fake.Playing();
            var underWay = fake.Client.GiveAsync(Here, Command.Tend());
            fake.Say("{'type':'bye','problem':{'type':'urn:icefarm:problem:bad-token','status':401}}");
            fake.Play(60_000);

            Assert.Equal((ConnectionState.Refused, 1), (fake.Client.Status.State, fake.Sockets.Count));
            Assert.Failed(underWay, "bad-token", mayHaveApplied: true);
            Assert.Failed(fake.Client.GiveAsync(Here, Command.Tend()), "bad-token");

            var connecting = fake.Client.ConnectAsync("another");
            fake.Welcome();
            Assert.That(connecting.IsCompletedSuccessfully && fake.Socket.Commands.Count == 0, "the new session starts clean");
        }

        public static void NothingOfOneClusterReachesAnother()
        {
            var fake = Fake.Playing();
            var replaced = 0;
            fake.Client.WorldReplaced += () => replaced++;
            fake.Client.Watch(0, 0, 64, 64);
            fake.Client.GiveAsync(Here, Command.Tend());
            fake.Answer(fake.Socket.Commands[0]);
            fake.Say("[[0,0,0,true,[3,'n1',9,'session',null],['sid'],[[1,4,0,0,null,[],null]]]]");
            fake.Say("{'type':'me','player':{'name':'scrat','acorns':1,'fields':0}}");
            var (command, call) = (fake.Client.GiveAsync(Here, Command.Tend()), fake.Client.CallAsync("buy"));
            Assert.That(fake.Client.Land[Here] != null && fake.Client.Me != null, "the client knows something");

            fake.Reconnect("c2");
            Assert.Failed(command, "replaced", mayHaveApplied: true);
            Assert.Failed(call, "replaced", mayHaveApplied: true);
            Assert.That(fake.Client.Land[Here] == null && fake.Client.Me == null, "it is forgotten");

            fake.Welcome("c2");
            Assert.Json("[[],[]]", Value.List(fake.Socket.Hello["seen"], fake.Socket.Sent("look").Single()["have"]));
            Assert.Equal((1, 0), (replaced, fake.Sockets.Skip(1).Sum(socket => socket.Commands.Count)));
        }

        public static void UnknownMessagesFramesAndKeysAreIgnored()
        {
            var fake = Fake.Playing();
            fake.Client.Watch(0, 0, 64, 64);
            fake.Say("{'type':'weather','id':1}");
            fake.Say("{'type':'answer','id':77,'result':{'outcome':'later'},'more':[]}");
            fake.Say("[[99,'snow'],[0,0,0,true,[3,'n1',9,'session',null,'more'],['sid'],[[1,4,0,0,null,[],null,'more']],'more']]");

            Assert.Equal((ConnectionState.Open, "sid"), (fake.Client.Status.State, fake.Client.Land[Here]?.Owner));
        }

        public static void AMalformedMessageCostsOnlyTheSocket()
        {
            var messages = new[]
            {
                "7", "{}", "[7]", "{'type':'me'}", "{'type':'answer','id':1,'result':{'outcome':'tended','field':{'x':1}}}",
                "[[0,0,0,true,[3,'n1',9],[],[[1,4,0,0,null,[],null]]]]",
                "[[0,0,0,true,[3,'n1',9],[],[[4096,4,null,null,null,[],null]]]]",
                "[[5,0,0,[[1,'sign',4,'{']]]]",
            };
            foreach (var message in messages)
            {
                var fake = Fake.Playing();
                fake.Client.Watch(0, 0, 64, 64);
                fake.Client.GiveAsync(Here, Command.Tend());
                fake.Say(message);
                Assert.That(fake.Sockets[0].IsDisposed && !fake.Client.Land.Has(Here.Chunk), $"{message} is refused");

                fake.Reconnect();
                Assert.Equal(fake.Sockets[0].Commands.Single(), fake.Socket.Commands.Single());
            }
        }

        public static void NoMutatedMessageEscapesAsAnException()
        {
            var samples = new[]
            {
                "[[0,0,0,true,[3,'n1',9,'session',1],['sid'],[[1,4,0,0,[0,5,6],[0],7]]],[5,0,0,[[1,'sign',4,'[1]']]],[3,{'crops':[]}]]",
                "{'type':'answer','id':1,'result':{'outcome':'tended','field':{'x':1,'y':0,'version':2},'receipt':{'shard':1,'slot':2}}}",
                "{'type':'bye','problem':{'type':'a:b','status':503,'retry_after_ms':5},'nodes':[{'http':'http://c:1','region':'eu'}]}",
                "{'type':'me','player':{'name':'a','acorns':1,'fields':0},'chunks':[[1,2]],'documents':{'a':{'value':'1','version':1}}}",
            };
            var random = new Random(1);
            var kept = 0;
            for (var round = 0; round < 4_000; round++)
            {
                var bytes = MessagePackWriter.Write(Fake.Json(samples[round % samples.Length]));
                bytes[random.Next(bytes.Length)] = (byte)random.Next(256);

                var fake = Fake.Playing();
                fake.Client.Watch(0, 0, 64, 64);
                fake.Client.GiveAsync(Here, Command.Tend());
                fake.Say(bytes);
                fake.Play(100);

                // Names are looked up late, which must not throw either.
                foreach (var field in fake.Client.Land.FieldsIn(Here.Chunk)) _ = (field.Character, field.Crop, field.Buildings.ToList());
                if (!fake.Sockets[0].IsDisposed) kept++;
            }

            Assert.That(kept is > 200 and < 3_800, $"some messages are accepted and some are not ({kept})");
        }
    }
}
