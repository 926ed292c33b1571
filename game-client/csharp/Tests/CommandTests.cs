using System.Linq;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    internal static class CommandTests
    {
        public static void ALostAnswerIsAskedForAgainUnderTheSameNumber()
        {
            var fake = Fake.Playing();
            var claim = Claim(fake, 1);
            fake.Reconnect();

            Assert.Equal("b", fake.Socket.Host);
            Assert.Equal(fake.Sockets[0].Hello["client"], fake.Socket.Hello["client"]);
            Assert.Equal(fake.Sockets[0].Commands.Single(), fake.Socket.Commands.Single());

            fake.Answer(fake.Socket.Commands[0]);
            Assert.Equal("scrat", Assert.Done(claim).Field.Owner);
        }

        public static void TheFloorIsTheLowestNumberWithoutAnAnswer()
        {
            var fake = Fake.Playing();
            Claim(fake, 1);
            Claim(fake, 2);
            fake.Answer(fake.Socket.Commands[1]);
            Claim(fake, 3);
            fake.Answer(fake.Socket.Commands[0]);
            Claim(fake, 4);

            Assert.Sequence(fake.Socket.Commands.Select(sent => sent["number"]), 1, 2, 3, 4);
            Assert.Sequence(fake.Socket.Commands.Select(sent => sent["floor"]), 1, 1, 1, 3);
        }

        public static void CommandsForOneFieldWaitForEachOther()
        {
            var fake = Fake.Playing();
            Claim(fake, 1);
            fake.Client.GiveAsync(new Place(1, 0), Command.Plant("lichen"));
            fake.Play(1_000);

            fake.Answer(fake.Socket.Commands.Single());
            Assert.Sequence<Value>(fake.Socket.Commands.Select(sent => sent["do"]), "claim", "plant");
        }

        public static void ACommandThatIsPutOffIsSentAgainAfterThePause()
        {
            var fake = Fake.Playing();
            Claim(fake, 1);

            Unavailable(fake, applied: "no");
            Assert.That(fake.UntilMore(() => fake.Socket.Commands.Count) >= 700, "it waits for the cluster");
            fake.Say("{'type':'problem','id':1,'problem':{'type':'urn:too-many-requests','status':429,'retry_after_ms':3000}}");
            Assert.That(fake.UntilMore(() => fake.Socket.Commands.Count) >= 3_000, "it waits for the rate limit");

            Assert.Equal(1, fake.Socket.Commands.Distinct().Count());
        }

        public static void ARejectionSettlesEarlierAttemptsToo()
        {
            var fake = Fake.Playing();
            var claim = Claim(fake, 1);
            fake.Reconnect();
            fake.Say("{'type':'answer','id':1,'number':1,'result':{'outcome':'rejected','reason':'refused','message':'Not here'}}");

            var error = Assert.Failed(claim, "refused");
            Assert.Equal((true, "Not here"), (error.IsRejection, error.Message));
        }

        public static void ACommandIsNotSentAfterTheClusterMayHaveForgottenIt()
        {
            var fake = Fake.Playing();
            var claim = Claim(fake, 1);
            fake.Reconnect();

            // "No" is only about the second attempt. Then the device sleeps.
            Unavailable(fake, applied: "no");
            fake.NowMs += Attempts.RememberedMs + 1;
            fake.Client.Poll();

            Assert.Failed(claim, "unavailable", mayHaveApplied: true);
            Assert.Equal(1, fake.Socket.Commands.Count);
        }

        public static void OnlyACommandThatWasSentOutlastsALongOutage()
        {
            var fake = Fake.Playing();
            var sent = Claim(fake, 1);
            fake.LoseSocket();
            var unsent = Claim(fake, 2);

            fake.Play(2 * Attempts.PatienceMs);
            Assert.Failed(unsent, "unanswered");

            fake.UntilNextSocket();
            fake.Welcome();
            fake.Answer(fake.Socket.Commands.Single());
            Assert.Equal(new Place(1, 0), Assert.Done(sent).Field.Place);
        }

        public static void ANumberThatIsForgottenTwiceIsGivenUp()
        {
            var fake = Fake.Playing();
            var claim = Claim(fake, 1);

            Unavailable(fake, applied: "no", reason: "forgotten");
            fake.UntilMore(() => fake.Socket.Commands.Count);
            Unavailable(fake, applied: "no", reason: "forgotten");

            Assert.Failed(claim, "unavailable", mayHaveApplied: true);
        }

        public static void TheQueueIsBounded()
        {
            var fake = Fake.Playing();
            var claims = Enumerable.Range(0, CommandQueue.Capacity + 1).Select(x => Claim(fake, x)).ToList();

            Assert.Failed(claims[^1], "queue-full");
            Assert.Equal(CommandQueue.Capacity, fake.Socket.Commands.Count);
        }

        private static Task<CommandResult> Claim(Fake fake, int x) => fake.Client.GiveAsync(new Place(x, 0), Command.Claim("sloth"));

        private static void Unavailable(Fake fake, string applied, string reason = "no_quorum") => fake.Say(
            "{'type':'answer','id':1,'number':1," +
            $"'result':{{'outcome':'unavailable','applied':'{applied}','reason':'{reason}','retry_after_ms':700}}}}");
    }
}
