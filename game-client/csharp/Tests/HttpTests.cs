using System;
using System.Linq;

namespace IceFarm.Tests
{
    internal static class HttpTests
    {
        public static void ACallIsRepeatedUnchangedOverTheGateways()
        {
            var fake = Fake.Playing();
            var call = fake.Client.CallAsync("buy", Value.Map(("item", "spade")));
            fake.Say("{'type':'renewed','token':'newer'}");

            foreach (var (status, body) in new[] { (0, "reset"), (502, "<html>"), (200, "{'outcome':'cal") })
            {
                fake.Reply(status, body);
                fake.UntilNextFetch();
            }

            fake.Reply(200, "{'outcome':'called','result':7}");
            Assert.Equal(7, Assert.Done(call).AsInt());
            Assert.Sequence(fake.Fetches.Select(fetch => fetch.Address.Host), "a", "b", "a", "b");

            var request = fake.Fetches.Select(fetch => fetch.Request).Distinct().Single();
            Assert.Equal(("token", 32, "{\"item\":\"spade\"}"), (request.Token, request.Key?.Length, request.Json));
        }

        public static void EachCallHasItsOwnKeyUnlessTheGameGivesOne()
        {
            var fake = Fake.Playing();
            foreach (var key in new[] { null, null, "order/7" }) fake.Client.CallAsync("buy", key: key);

            var keys = fake.Fetches.Select(fetch => fetch.Request.Key).ToList();
            Assert.That(keys[0] != keys[1] && keys[2] == "order/7", "the keys differ");
            Assert.Throws<ArgumentException>(() => fake.Client.CallAsync("buy", key: "two\nlines"));
        }

        public static void AFailureOfTheGameServerIsReportedAtOnce()
        {
            var problems = new[] { (404, "no-such-call"), (502, "bad-answer"), (503, "no-game-server"), (504, "server-silent") };
            foreach (var (status, reason) in problems)
            {
                var fake = Fake.Playing();
                var call = fake.Client.CallAsync("buy");
                fake.Reply(status, $"{{'type':'urn:icefarm:problem:{reason}','status':{status}}}");

                Assert.Failed(call, reason);
            }
        }

        public static void AWriteIsGivenUpBeforeTheClusterForgetsItsKey()
        {
            var fake = Fake.Playing();
            var write = fake.Client.PlayerDocument("settings").WriteAsync(1);
            var read = fake.Client.PlayerDocument("settings").ReadAsync();

            Assert.That(fake.Until(() => read.IsCompleted) <= Attempts.PatienceMs + 100, "a read is given up soon");
            Assert.Failed(read, "unreachable");

            fake.Until(() => write.IsCompleted);
            Assert.That(fake.NowMs is > 450_000 and < 481_000, "a write is tried for eight minutes");
            Assert.Failed(write, "unreachable", mayHaveApplied: true);
        }

        public static void ARequestLeavesAGatewayThatTheSocketFindsSilent()
        {
            var fake = Fake.Playing();
            fake.Socket.AnswersPings = false;
            fake.Client.CallAsync("buy");

            Assert.That(fake.UntilNextFetch() < 5_000, "it does not wait for its own time-out");
            Assert.Equal("b", fake.Fetches[^1].Address.Host);
        }

        public static void ARegistrationKeepsItsKeyAndDoesNotWaitForAnHour()
        {
            var fake = new Fake();
            var first = fake.Client.Accounts.RegisterAsync("scrat");
            fake.Reply(429, "{'type':'urn:icefarm:problem:too-many-requests','status':429,'retry_after_ms':3600000}");
            fake.Client.Poll();
            Assert.Failed(first, "too-many-requests");

            fake.Client.Accounts.RegisterAsync("scrat");
            fake.Client.Accounts.RegisterAsync("sid");
            var keys = fake.Fetches.Select(fetch => fetch.Request.Key).ToList();
            Assert.That(keys[0] == keys[1] && keys[1] != keys[2], "the key belongs to the name");
        }

        public static void ANameStaysOneSegmentOfThePath()
        {
            static string SegmentOf(string name)
            {
                var fake = Fake.Playing();
                fake.Client.PlayerDocument("settings", name).ReadAsync();
                return fake.Fetches[0].Address.AbsolutePath.Split('/')[3];
            }

            Assert.Equal("a%25%20%3F%C3%A9", SegmentOf("a% ?é"));
            Assert.Equal("~C3A92F".PadRight(33, '0'), SegmentOf("é/"));
            foreach (var name in new[] { ".", "..", "a\\", "a;b", "%61" }) Assert.Equal(33, SegmentOf(name).Length);
        }

        public static void TheQueueIsBounded()
        {
            var fake = Fake.Playing();
            var calls = Enumerable.Range(0, HttpQueue.Capacity + 1).Select(_ => fake.Client.CallAsync("buy")).ToList();

            Assert.Failed(calls[^1], "queue-full");
            Assert.Equal(HttpQueue.Capacity, fake.Fetches.Count);
        }
    }
}
