using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm.Tests
{
    internal static class ChannelTests
    {
        private const string Features = "['channels']";

        /// <summary>Numbers jump like this after a restore.</summary>
        private const long Far = 1L << 52;

        public static void AFollowerHoldsWhatTheChannelKeepsAndResumes()
        {
            var fake = Playing();
            var town = Following(fake, 1, 2);
            Push(fake, "", 3, Far);
            Assert.Sequence(Numbers(town), 2, 3, Far);

            fake.LoseSocket();
            fake.Welcome(features: Features);
            Assert.Equal(Far, LastListen(fake)["after"].AsLong());
            Push(fake, ",'removed':[1,3]", Far + 1);
            Assert.Sequence(Numbers(town), 2, Far, Far + 1);

            Push(fake, ",'gap':true", Far + 9);
            Assert.Sequence(Numbers(town), Far + 9);
        }

        public static void AFollowerDiscardsTheLinesThatAreNotKept()
        {
            var fake = Playing();
            var town = Following(fake, 1, 2);
            Push(fake, ",'kept':[[1,1],[3,3]]", 3);
            Assert.Sequence(Numbers(town), 1, 3);
        }

        public static void TheLinesOfAnotherWorldAreForgotten()
        {
            var fake = Playing();
            var town = Following(fake, 1, 2);
            var removed = new List<long>();
            town.Changed += update => removed.AddRange(update.Removed);

            fake.LoseSocket();
            fake.Welcome("c2", features: Features);
            Assert.Sequence(Numbers(town));
            Assert.Sequence(removed, 1, 2);
            Assert.Equal(0, LastListen(fake)["after"].AsLong());
        }

        public static void TransientRefusalsAreRetriedAndOthersReported()
        {
            var fake = Playing();
            var town = Following(fake, 1);
            var refusals = new List<string>();
            town.Refused += error => refusals.Add(error.Reason);
            void Refuse(string problem) => fake.Say($"{{'type':'problem','id':{LastListen(fake)["id"]},'problem':{problem}}}");

            Refuse("{'type':'too-many','status':429,'retry_after_ms':2000}");
            Assert.Equal(2_000, fake.UntilMore(() => fake.Socket.Sent("listen").Count));
            Refuse("{'type':'not-allowed','status':403}");
            fake.Play(3_000);
            Assert.Equal(2, fake.Socket.Sent("listen").Count);
            Assert.Equal(LastListen(fake)["id"], fake.Socket.Sent("unlisten")[^1]["id"]);

            fake.Reconnect();
            Assert.Sequence(fake.Socket.Sent("listen"));
            Assert.Sequence(refusals, "not-allowed", "unsupported");
        }

        public static void ASeventeenthChannelThrowsUntilOneIsDisposed()
        {
            var fake = Playing();
            var town = Following(fake, 1);
            var mail = fake.Client.PlayerChannel("mail");
            for (var nth = 2; nth <= 16; nth++) mail.Follow();
            Assert.Throws<InvalidOperationException>(() => mail.Follow());

            town.Dispose();
            mail.Follow();
            Assert.Equal(LastListen(fake)["id"], fake.Socket.Sent("unlisten").Single()["id"]);
            Push(fake, "", 2);
            Assert.Sequence(Numbers(town), 1);
        }

        private static Fake Playing()
        {
            var fake = new Fake();
            fake.Client.ConnectAsync("token");
            fake.Welcome(features: Features);
            return fake;
        }

        private static FollowedChannel Following(Fake fake, params long[] numbers)
        {
            var town = fake.Client.ChunkChannel("town", new Place(64, 128)).Follow();
            fake.Client.Poll();
            Assert.Json("{'name':'town','chunk':[1,2]}", LastListen(fake)["channel"]);

            Push(fake, "", numbers);
            return town;
        }

        private static void Push(Fake fake, string more, params long[] numbers)
        {
            var lines = string.Join(",", numbers.Select(number => $"{{'number':{number},'time_ms':1,'player':null,'value':'7'}}"));
            fake.Say($"{{'type':'lines','id':{LastListen(fake)["id"]},'lines':[{lines}],'next':{numbers[^1]}{more}}}");
        }

        private static Value LastListen(Fake fake) => fake.Socket.Sent("listen")[^1];

        private static IEnumerable<long> Numbers(FollowedChannel channel) => channel.Lines.Select(line => line.Number);
    }
}
