using System.Linq;

namespace IceFarm.Tests
{
    /// <summary>The options that save messages, and the pings.</summary>
    internal static class ScreenTests
    {
        private const string Looking = "{'type':'looking'}";

        public static void OnlyAScreenLooksAgainWithinItsBlocks()
        {
            foreach (var fake in new[] { Frugal(), Fake.Playing() })
            {
                foreach (var x in new[] { 66, 68, 69, 106 })
                {
                    fake.Client.Watch(x, 10, 20, 10);
                    fake.Say(Looking);
                }

                var isScreen = fake.Client.WatchesScreen;
                var columns = fake.Socket.Sent("look").Select(look => (look["x"].AsInt(), look["w"].AsInt()));
                Assert.Sequence(columns, isScreen ? new[] { (64, 26), (65, 28), (102, 26) } : new[] { (66, 20) });
                Assert.Equal(isScreen, fake.Socket.Hello["screen"] == true);
            }
        }

        public static void AClientThatOnlyReceivesPingsRarelyAndStillNoticesAFrozenGateway()
        {
            var fake = Frugal();
            fake.Client.Watch(0, 0, 20, 10);
            fake.Say(Looking);
            for (var second = 0; second < 3_600; second += 10)
            {
                fake.Play(10_000);
                fake.Say("[]");
            }

            Assert.Equal((1, 36), (fake.Sockets.Count, fake.Socket.Sent("ping").Count));
            fake.Socket.AnswersPings = false;
            Assert.Equal(22_000, fake.Until(() => fake.Client.Status.State != ConnectionState.Open));
        }

        public static void ACallUsesTheSocketAndARegistrationDoesNot()
        {
            var fake = Frugal();
            var call = fake.Client.CallAsync("buy");
            fake.Say($"{{'type':'response','id':{fake.Socket.Sent("request")[0]["id"]},'status':200,'body':'{{`result`:7}}'}}");
            Assert.Equal((7, 0), (Assert.Done(call).AsInt(), fake.Fetches.Count));

            fake.Client.Accounts.RegisterAsync("sid");
            Assert.Equal(1, fake.Fetches.Count);
        }

        public static void ACallThatTheSocketRefusesOrLosesGoesOverHttpWithItsKey()
        {
            foreach (var isLost in new[] { false, true })
            {
                var fake = Frugal();
                var call = fake.Client.CallAsync("buy");
                var request = fake.Socket.Sent("request").Single();
                if (isLost) fake.Socket.EndedBecause = "reset";
                else fake.Say($"{{'type':'problem','id':{request["id"]},'problem':{{'type':'too-many','title':'','status':429}}}}");

                fake.UntilNextFetch();
                Assert.Equal(request["key"].AsString(), fake.Fetches[0].Request.Key);
                fake.Reply(401, "{'type':'urn:icefarm:problem:bad-token','title':'','status':401}");
                Assert.Failed(call, "bad-token", mayHaveApplied: isLost);
            }
        }

        private static Fake Frugal()
        {
            var fake = new Fake();
            fake.Client.WatchesScreen = true;
            fake.Client.TunnelsRequests = true;
            fake.Client.ConnectAsync("token");
            fake.Welcome(features: "['screen','requests']");
            return fake;
        }
    }
}
