using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm.Tests
{
    internal static class AreaTests
    {
        private const string Full = "{'type':'bye','problem':{'type':'urn:unavailable','status':503}}";
        private const string BadToken = "{'type':'bye','problem':{'type':'urn:bad-token','status':401}}";

        private static readonly Place Home = new(300, 600);

        public static void ANewcomerNamesItsAreaAfterItsFirstClaimAndFollowsBetter()
        {
            var fake = Connecting();
            var routes = new List<string>();
            fake.Client.RouteChanged += routes.Add;

            Welcome(fake);
            Owns(fake, "[]");
            Owns(fake, "[[4,9]]");
            Welcome(fake, better: "c");
            Welcome(fake);

            Assert.Sequence(Urls(fake), "a", "a?area=1.2", "c?area=1.2");
            Assert.Equal("1.2 http://c http://a", routes[^1]);
        }

        public static void AClientDoesNotBounceBetweenGatewaysThatNameEachOther()
        {
            var fake = Moving();
            Welcome(fake, better: "a");
            Assert.Sequence(Urls(fake), "a?area=1.2", "c?area=1.2");
        }

        public static void AClientFollowsBetterOnlyTwiceInARow()
        {
            var fake = Moving();
            Welcome(fake, better: "d");
            Welcome(fake, better: "e");
            Assert.Sequence(Urls(fake), "a?area=1.2", "c?area=1.2", "d?area=1.2");
        }

        public static void ABalancerThatIgnoresTheAreaCostsOneReconnect()
        {
            var fake = Connecting();
            Welcome(fake);
            Owns(fake, "[[4,9]]");
            Welcome(fake);

            fake.Client.Watch(9_000, 9_000, 10, 10);
            Owns(fake, "[[140,140]]");
            fake.Play(10_000);
            Assert.Sequence(Urls(fake), "a", "a?area=1.2");
        }

        public static void AClientWhoseAreaLeadsToFullGatewaysTriesWithoutIt()
        {
            var fake = Connecting(client => client.Home = Home);
            fake.LoseSocket();
            fake.LoseSocket();
            Assert.Sequence(fake.Sockets.Select(socket => socket.Address.Query), "?area=1.2", "", "");
        }

        public static void WithoutTheFeatureTheAreaWaitsForTheNextReconnect()
        {
            var fake = Fake.Playing();
            fake.Play(6_000);
            Owns(fake, "[[4,9]]");
            fake.LoseSocket();
            Assert.Sequence(Urls(fake), "a", "b?area=1.2");
        }

        public static void AClientThatDoesNotJoinItsNeighboursNamesNoArea()
        {
            var fake = Connecting(client => client.JoinsNeighbours = false);
            Welcome(fake);
            Owns(fake, "[[4,9]]");
            Assert.Sequence(Urls(fake), "a");
        }

        public static void ACommandInFlightGoesAlongUnderItsNumber()
        {
            var fake = Moving();
            var states = new List<ConnectionState>();
            fake.Client.StatusChanged += status => states.Add(status.State);

            fake.Client.Watch(0, 0, 1, 1);
            var given = fake.Client.GiveAsync(Home, Command.Tend());
            Welcome(fake);
            fake.Answer(fake.Socket.Commands.Single());

            Assert.Equal(fake.Sockets[0].Commands.Single(), fake.Socket.Commands.Single());
            Assert.That(given.IsCompletedSuccessfully && fake.Sockets[0].IsDisposed, "the new gateway has taken over");
            Assert.That(fake.Socket.Hello["resumes"] == true && fake.Socket.Sent("look").Count == 1, "the session goes on");
            Assert.Sequence(states, ConnectionState.Open);
        }

        public static void AnAnswerThatOvertakesTheSecondHelloPutsTheMoveOff()
        {
            var fake = Moving();
            var answer = Fake.Json("{'type':'answer','id':1,'result':{'receipt':{'shard':3,'slot':9}}}");
            fake.Sockets[0].Inbox.Enqueue(MessagePackWriter.Write(answer));
            Welcome(fake);
            Assert.Equal("http://a", fake.Client.Status.Gateway);

            fake.UntilNextSocket();
            Welcome(fake);
            Assert.Equal("http://c", fake.Client.Status.Gateway);
            Assert.Equal(Fake.Json("[[3,9]]"), fake.Socket.Hello["seen"]);
        }

        public static void TheOwnStateDoesNotGoBackInAMove()
        {
            var fake = Connecting();
            Welcome(fake);
            Owns(fake, "[[4,9]]", slot: 9);
            Welcome(fake);
            Owns(fake, "[]", slot: 8);
            Assert.Equal(1, fake.Client.Me!.Chunks.Count);
        }

        public static void AClientStaysIfTheBetterGatewayIsFull() => AssertStays(fake => fake.Say(Full));

        public static void AClientStaysIfTheBetterGatewayRefusesIt() => AssertStays(fake => fake.Say(BadToken));

        public static void AClientStaysIfTheBetterGatewayIsOutOfReach() => AssertStays(fake => fake.Socket.EndedBecause = "refused");

        public static void AClientStaysIfTheBetterGatewayIsSilent() => AssertStays(_ => { });

        public static void AClientStaysIfTheBetterGatewayIsOfAnotherCluster() => AssertStays(fake => fake.Welcome("c2"));

        public static void AReturningPlayerConnectsOnce()
        {
            var fake = Connecting(client => client.Route = "1.2 http://c http://a");
            Welcome(fake);
            Owns(fake, "[[0,0],[4,9]]");
            Assert.Sequence(Urls(fake), "c?area=1.2");
        }

        public static void ARememberedGatewayThatIsGoneOrRefusesCostsLittleTime()
        {
            var silent = Connecting(client => client.Route = "1.2 http://c http://a");
            Assert.That(silent.UntilNextSocket() < 2_000, "the client moves on in time");

            var refusing = Connecting(client => client.Route = "1.2 http://c http://a");
            refusing.Say(BadToken);
            Assert.Sequence(Urls(refusing), "c?area=1.2", "a?area=1.2");
        }

        public static void OnlyTheHelloOfAMoveSaysMoves() =>
            Assert.Sequence(Moving().Sockets.Select(socket => socket.Hello["moves"] == true), false, true);

        public static void AfterSilenceAClientConnectsWithoutItsAreaAndNamesItLater()
        {
            var fake = Connecting(client => client.Home = Home);
            Welcome(fake);
            fake.Play(6_000);
            fake.Socket.AnswersPings = false;
            fake.UntilNextSocket();
            Welcome(fake);

            AssertGreetsLater(fake);
            Assert.Sequence(Urls(fake), "a?area=1.2", "b", "b?area=1.2");
        }

        public static void AClientAsksAgainLaterIfBetterNamesTheLostGateway()
        {
            var fake = Connecting(client => client.Home = Home);
            Welcome(fake);
            fake.Play(6_000);
            fake.LoseSocket();
            Welcome(fake, better: "a");

            AssertGreetsLater(fake);
            Welcome(fake, better: "a");
            Assert.Sequence(Urls(fake), "a?area=1.2", "b?area=1.2", "b?area=1.2", "a?area=1.2");
        }

        public static void AMoveThatFailsIsTriedOnlyOnceMore()
        {
            var fake = Moving();
            fake.Say(Full);
            AssertGreetsLater(fake);
            Welcome(fake, better: "c");
            fake.Say(Full);
            fake.Play(200_000);
            Assert.Sequence(Urls(fake), "a?area=1.2", "c?area=1.2", "a?area=1.2", "c?area=1.2");
        }

        public static void NoGatewayIsStoredIfTheFirstAddressFailedAtTheStart()
        {
            var fake = Connecting(client => client.Home = Home);
            fake.LoseSocket();
            Welcome(fake);
            Assert.Equal("1.2", fake.Client.Route);
        }

        public static void TheGatewayOfARouteFromAnotherFirstAddressIsIgnored() =>
            Assert.Sequence(Urls(Connecting(client => client.Route = "1.2 http://c http://z")), "a?area=1.2");

        public static void ABusyClientPutsItsMoveOffByAtMostAMinute()
        {
            var fake = Moving();
            for (var slot = 1; slot <= 8; slot++)
            {
                var answer = Fake.Json("{'type':'answer','id':1,'result':{'receipt':{'shard':3,'slot':" + slot + "}}}");
                fake.Sockets[0].Inbox.Enqueue(MessagePackWriter.Write(answer));
                Welcome(fake);
                Assert.That(fake.UntilNextSocket() <= 60_000, "the pause has a cap");
            }
        }

        private static void AssertGreetsLater(Fake fake) =>
            Assert.That(fake.UntilNextSocket() is >= 30_000 and <= 60_000, "the next socket opens after 30 to 60 s");

        private static void AssertStays(Action<Fake> fail)
        {
            var fake = Moving();
            var events = 0;
            fake.Client.StatusChanged += _ => events++;
            fake.Client.ProblemReported += _ => events++;

            fail(fake);
            fake.Play(10_000);
            Assert.Sequence(fake.Sockets.Select(socket => socket.IsDisposed), false, true);
            Assert.Equal(0, events);
        }

        private static Fake Connecting(Action<GameClient>? configure = null)
        {
            var fake = new Fake();
            configure?.Invoke(fake.Client);
            fake.Client.ConnectAsync("token");
            return fake;
        }

        /// <summary>Plays at gateway a, and has said hello to c.</summary>
        private static Fake Moving()
        {
            var fake = Connecting(client => client.Home = Home);
            Welcome(fake, better: "c");
            return fake;
        }

        private static void Welcome(Fake fake, string? better = null)
        {
            var hint = better == null ? "" : $",'better':{{'node':'{better}','region':'eu','http':'http://{better}'}}";
            fake.Welcome(features: "['areas']", more: $",'node':'{fake.Socket.Host}'{hint}");
            fake.Client.Poll();
        }

        private static void Owns(Fake fake, string chunks, int slot = 1) => fake.Say(
            $"{{'type':'me','player':{{'name':'scrat','acorns':1,'fields':1}},'chunks':{chunks},'receipt':{{'shard':3,'slot':{slot}}}}}");

        private static IEnumerable<string> Urls(Fake fake) => fake.Sockets.Select(socket => socket.Host + socket.Address.Query);
    }
}
