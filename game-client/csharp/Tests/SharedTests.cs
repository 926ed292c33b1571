using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm.Tests
{
    internal static class SharedTests
    {
        public static void AKeyAddressesOnlyItself()
        {
            var fake = Fake.Playing();
            fake.Client.SharedDocument("chest", "..").ReadAsync();
            fake.Client.Poll();
            Assert.Equal("/v1/data/chest/~" + "2E2E".PadRight(32, '0'), fake.Fetches.Single().Address.AbsolutePath);

            foreach (var key in new[] { "", "~" + "61".PadRight(32, '0'), "a/\0", "a/\ud800", new string('ä', 33) })
            {
                Assert.Throws<ArgumentException>(() => fake.Client.SharedDocument("chest", key));
                Assert.Throws<ArgumentException>(() => fake.Client.Shared.Follow("chest", key));
            }
        }

        public static void ADocumentGoesBackOnlyInAnotherWorld()
        {
            var fake = Following();
            var values = new List<Value>();
            fake.Client.Shared.Changed += (_, document) => values.Add(document.Value);

            fake.Reconnect();
            Assert.Sequence(Asked(fake), "elks");
            foreach (var version in new[] { 4, 5, 6 }) Push(fake, version);
            fake.Reconnect("c2");
            Push(fake, 1);
            Assert.Sequence(values, 6, Value.Null, 1);
        }

        public static void ADocumentThatIsFollowedAnewIsFirstDroppedAtTheGateway()
        {
            var fake = Following();
            fake.Client.Shared.Unfollow("chest", "elks");
            fake.Client.Shared.Follow("chest", "elks");
            Assert.That(fake.Client.Shared.At("chest", "elks") == null, "the document is forgotten");
            Assert.Sequence(Asked(fake), "elks", "", "elks");
        }

        public static void TransientRefusalsAreRetriedAndOthersReported()
        {
            var fake = Following();
            var refusals = Refusals(fake);
            fake.Client.Shared.Follow("chset", "bats");
            fake.Client.Shared.Follow("chest", "owls");
            Assert.Sequence(Asked(fake), "elks", "elks,owls");

            Refuse(fake, "{'type':'too-many','status':429,'retry_after_ms':2000}");
            Assert.Equal(2_000, fake.UntilMore(() => Asked(fake).Count));
            Refuse(fake, "{'type':'too-large','status':413}");
            fake.Play(3_000);
            Assert.Sequence(Asked(fake).Skip(2), "elks", "elks,owls");
            Assert.Sequence(refusals, "chset bats unknown-entry", "chest owls too-large");
        }

        public static void AnOlderGatewayIsNotAskedButTheNextOneIs()
        {
            var fake = Following();
            var refusals = Refusals(fake);
            fake.LoseSocket();
            fake.Welcome(features: "null");
            Assert.Sequence(Asked(fake));
            Assert.Sequence(refusals, "chest elks unsupported");

            fake.Reconnect();
            Assert.Sequence(Asked(fake), "elks");
        }

        public static void ASeventeenthDocumentThrows()
        {
            var shared = Following().Client.Shared;
            for (var nth = 2; nth <= 16; nth++) shared.Follow("chest", $"{nth}");
            Assert.Throws<InvalidOperationException>(() => shared.Follow("chest", "17"));
        }

        /// <summary>A client that has version 5 of the elks' chest.</summary>
        private static Fake Following()
        {
            var fake = Fake.Playing();
            fake.Client.Shared.Follow("chest", "elks");
            fake.Client.Poll();
            Push(fake, 5);
            return fake;
        }

        private static void Push(Fake fake, int version) =>
            fake.Say($"{{'type':'document','collection':'chest','key':'elks','version':{version},'value':'{version}'}}");

        private static void Refuse(Fake fake, string problem) =>
            fake.Say($"{{'type':'problem','id':{fake.Socket.Sent("follow")[^1]["id"]},'problem':{problem}}}");

        private static List<string> Refusals(Fake fake)
        {
            var refusals = new List<string>();
            fake.Client.Shared.Refused += (collection, key, error) => refusals.Add($"{collection} {key} {error.Reason}");
            return refusals;
        }

        /// <summary>The keys in each <c>follow</c> on this socket.</summary>
        private static List<string> Asked(Fake fake)
        {
            fake.Client.Poll();
            return fake.Socket.Sent("follow").ConvertAll(sent => string.Join(",", sent["documents"].Items.Select(name => name[1].AsString())));
        }
    }
}
