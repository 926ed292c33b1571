using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm.Tests
{
    internal static class LandTests
    {
        private static readonly Place Here = new(1, 0);

        public static void AFieldOnlyMovesForward()
        {
            var fake = Watching();
            var versions = new List<long>();
            fake.Client.Land.FieldChanged += field => versions.Add(field.Version);

            fake.Say(Frame(whole: true, slot: 5, version: 3));
            fake.Say(Frame(whole: false, slot: 6, version: 2));
            fake.Say(Frame(whole: false, slot: 7, version: 4));

            var field = fake.Client.Land[Here]!;
            Assert.Sequence(versions, 4);
            Assert.Equal(("sid", "sloth", "lichen", 25ul), (field.Owner, field.Character, field.Crop, field.Price));
            Assert.Sequence(field.Buildings, "hut");
            Assert.Equal(DateTimeOffset.FromUnixTimeMilliseconds(8_000), field.RipeAt);
            Assert.Equal(TimeSpan.FromSeconds(3), field.RipeAt - fake.Client.WorldTime);
        }

        public static void AnAnswerShowsAtOnceAndALaggingReplicaDoesNotTakeItBack()
        {
            var fake = Watching();
            fake.Say(Frame(whole: true, slot: 5, version: 3));
            fake.Client.GiveAsync(Here, Command.Buy(25));
            fake.Answer(fake.Socket.Commands[0], version: 4);

            fake.Say(Frame(whole: true, slot: 8, version: 3));
            Assert.Equal("scrat", fake.Client.Land[Here]?.Owner);

            fake.Say("[[0,0,0,true,[3,'n1',9,'session',null],[],[]]]");
            Assert.Equal(null, fake.Client.Land[Here]);
        }

        public static void AfterAReconnectOnlyChangesAreAskedFor()
        {
            var fake = Watching();
            fake.Say(Frame(whole: true, slot: 5, version: 3));
            fake.Reconnect();

            Assert.Json("[[0,0,3,5]]", fake.Socket.Sent("look").Single()["have"]);
            Assert.Equal(3, fake.Client.Land[Here]?.Version);
        }

        public static void LandIsDroppedOnlyWhenTheGatewayHasMovedTheView()
        {
            var fake = Watching();
            var dropped = new List<Block>();
            fake.Client.Land.BlockDropped += dropped.Add;
            fake.Say(Frame(whole: true, slot: 5, version: 3));

            fake.Client.Watch(10, 10, 20, 20);
            Assert.Equal(1, fake.Socket.Sent("look").Count, "within the same blocks");

            fake.Client.Watch(640, 0, 64, 64);
            fake.Say($"{{'type':'problem','id':{Viewport.LookId},'problem':{{'type':'urn:slow','status':429,'retry_after_ms':900}}}}");
            fake.Say(Frame(whole: false, slot: 6, version: 4));
            Assert.Equal(4, fake.Client.Land[Here]?.Version);

            Assert.Equal(900, fake.UntilMore(() => fake.Socket.Sent("look").Count));
            fake.Say("{'type':'looking'}");
            fake.Say(Frame(whole: true, slot: 7, version: 5));
            Assert.Sequence(dropped, Here.Chunk);
            Assert.Equal(null, fake.Client.Land[Here]);
        }

        public static void AViewIsCutAtTheEdgeAndLimited()
        {
            var fake = Fake.Playing();
            fake.Client.Watch(-10, 999_990, 30, int.MaxValue);

            var look = fake.Socket.Sent("look").Single();
            Assert.Json("[0,999990,20,10]", Value.List(look["x"], look["y"], look["w"], look["h"]));
            Assert.Throws<ArgumentException>(() => fake.Client.Watch(0, 0, 1_024, 1_024));
            Assert.Throws<ArgumentException>(() => fake.Client.Watch(62, 0, 5, 5, level: 7));
        }

        public static void ARemovedDocumentDoesNotComeBack()
        {
            var fake = Watching();
            var values = new List<Value>();
            fake.Client.Land.DocumentChanged += (_, document) => values.Add(document.Value);

            fake.Say("[[5,0,0,[[1,'sign',1798000000000,'`Hello`'],[2,'sign',5,null]]]]");
            fake.Say("[[5,0,0,[[1,'sign',1798000000007,null]]]]");
            fake.Reconnect();
            fake.Say("[[5,0,0,[[1,'sign',1798000000000,'`Hello`']]]]");

            Assert.Sequence(values, "Hello", Value.Null);
            Assert.That(!fake.Client.Land.DocumentAt(Here, "sign").Exists, "it stays removed");
        }

        public static void NamesFollowNewRules()
        {
            var fake = Watching();
            var changes = 0;
            fake.Client.RulesChanged += () => changes++;
            fake.Say("[[0,0,0,true,[3,'n1',5,'session',null],['sid'],[[1,1,0,1,null,[],null]]]]");
            fake.Say("[[3,{'characters':[{'name':'sloth'},{'name':'yeti'}]}]]");

            Assert.Equal((1, "yeti"), (changes, fake.Client.Land[Here]?.Character));
        }

        public static void TilesCountFieldsByBanner()
        {
            var fake = Fake.Playing();
            fake.Client.Watch(64, 0, 64, 64, level: 2);
            fake.Say("[[1,2,1,0,true,null,[[65,0,3,7,9],[66,1,1]]],[1,2,1,0,false,null,[[66]]]]");

            Assert.Sequence(fake.Client.Land.BannersAt(2, 65, 1), 3, 0, 0, 0, 0, 0, 0, 9);
            Assert.Equal(0, fake.Client.Land.BannersAt(2, 66, 1).Sum());
        }

        private static Fake Watching()
        {
            var fake = Fake.Playing();
            fake.Client.Watch(0, 0, 64, 64);
            fake.Say("{'type':'looking'}");
            return fake;
        }

        private static string Frame(Value whole, int slot, int version) =>
            $"[[0,0,0,{whole},[3,'n1',{slot},'session',null],['sid'],[[1,{version},0,0,[0,1000,8000],[0],25]]]]";
    }
}
