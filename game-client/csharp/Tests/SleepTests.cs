using System.Linq;

namespace IceFarm.Tests
{
    /// <summary>Whatever is valid for a time, on a device that sleeps or whose clock is set.</summary>
    internal static class SleepTests
    {
        private const long MinuteMs = 60_000;

        public static void TheClockTakesTheLargerAdvanceOfBoth()
        {
            static long Passed(int times, long monotonicStepMs, long wallStepMs)
            {
                var steps = 0;
                var clock = new SystemClock(() => steps * monotonicStepMs, () => steps * wallStepMs);
                var nowMs = 0L;
                for (steps = 1; steps <= times; steps++) nowMs = clock.NowMs;
                return nowMs;
            }

            Assert.Equal(MinuteMs, Passed(1, monotonicStepMs: 0, wallStepMs: MinuteMs));
            Assert.Equal(MinuteMs, Passed(1, monotonicStepMs: MinuteMs, wallStepMs: 0));
            Assert.Equal(MinuteMs, Passed(1, monotonicStepMs: MinuteMs, wallStepMs: -60 * MinuteMs));
            Assert.Equal(MinuteMs, Passed(1, monotonicStepMs: MinuteMs, wallStepMs: MinuteMs));
            Assert.Equal(MinuteMs, Passed(120, monotonicStepMs: 0, wallStepMs: 500));
        }

        public static void NeitherACallNorACommandIsRepeatedAfterTwelveMinutes()
        {
            var fake = Fake.Playing();
            var call = fake.Client.CallAsync("buy");
            var command = fake.Client.GiveAsync(new Place(5, 6), Command.Harvest());
            fake.NowMs += 12 * MinuteMs;
            fake.Reply(0, "reset");
            fake.Reconnect();

            Assert.Failed(call, "unreachable", mayHaveApplied: true);
            Assert.Failed(command, "unanswered", mayHaveApplied: true);
            Assert.That(fake.Fetches.Count == 1 && fake.Socket.Commands.Count == 0, "nothing is sent again");
        }

        public static void AFreezeAfterOneRetryStopsTheNextInTheSamePoll()
        {
            var fake = Fake.Playing();
            fake.Client.CallAsync("buy");
            fake.Client.CallAsync("sell");
            fake.Fetches.ForEach(fetch => fetch.Reply.SetResult(new HttpReply(0, "reset")));
            fake.Client.Poll();

            fake.NowMs += 10_000;
            fake.FreezeMs = 12 * MinuteMs;
            fake.Client.Poll();
            Assert.Equal(3, fake.Fetches.Count);
        }

        public static void AGamesKeyIsSentForEightMinutesFromItsFirstUse()
        {
            var fake = Fake.Playing();
            fake.Client.CallAsync("buy", key: "order/7");
            fake.Reply(0, "reset");
            fake.UntilNextFetch();
            fake.Reply(504, "{'type':'urn:icefarm:problem:server-silent','status':504}");

            fake.NowMs += 6 * MinuteMs;
            var repeat = fake.Client.CallAsync("buy", key: "order/7");
            Assert.That(fake.Until(() => repeat.IsCompleted) <= 2 * MinuteMs, "the repeat gets the rest of the window");

            var sent = fake.Fetches.Count;
            fake.NowMs += MinuteMs;
            Assert.Failed(fake.Client.CallAsync("buy", key: "order/7"), "key-expired", mayHaveApplied: true);
            Assert.Equal(sent, fake.Fetches.Count);
        }

        public static void AKeyThatHasItsOutcomeMayBeUsedADayLater()
        {
            var fake = Fake.Playing();
            foreach (var status in new[] { 200, 409, 200 })
            {
                fake.Client.CallAsync("gift", key: "daily");
                fake.Reply(status, status == 200 ? "{'outcome':'called'}" : "{'outcome':'rejected','reason':'refused'}");
                fake.NowMs += 1_440 * MinuteMs;
            }

            Assert.Equal(3, fake.Fetches.Count);
        }

        public static void ARegistrationThatIsRepeatedTooLateIsUnknownAndTheNextIsNew()
        {
            var fake = new Fake();
            fake.Client.Accounts.RegisterAsync("scrat");
            fake.NowMs += 12 * MinuteMs;
            fake.Client.Poll();

            Assert.Failed(fake.Client.Accounts.RegisterAsync("scrat"), "key-expired", mayHaveApplied: true);
            fake.Client.Accounts.RegisterAsync("scrat");
            Assert.Equal(2, fake.Fetches.Select(fetch => fetch.Request.Key).Distinct().Count());
        }

        public static void APongFromBeforeASleepDoesNotSetTheWorldsTimeBack()
        {
            var fake = Fake.Playing();
            fake.Socket.AnswersPings = false;
            fake.UntilMore(() => fake.Socket.Sent("ping").Count);
            var beforeMs = fake.Client.WorldTime.ToUnixTimeMilliseconds();
            fake.Socket.Pong(beforeMs);

            fake.NowMs += 12 * MinuteMs;
            fake.Client.Poll();
            Assert.Equal(beforeMs + (12 * MinuteMs), fake.Client.WorldTime.ToUnixTimeMilliseconds());
        }
    }
}
