using System;
using System.Globalization;
using System.Linq;
using System.Text.Json;

namespace IceFarm.Tests
{
    internal static class CodecTests
    {
        private const string Sample = "{\"a\":[1,-2,0.5,2.0,1E+300,true,null],\"é\\\"\\\\\":\"\\u0001😀\",\"\":{}}";

        public static void JsonSurvivesARoundTripInAnyLocale()
        {
            var locale = (CultureInfo)CultureInfo.InvariantCulture.Clone();
            (locale.NumberFormat.NumberDecimalSeparator, locale.NumberFormat.NegativeSign) = (",", "−");

            CultureInfo.CurrentCulture = locale;
            var written = Value.Parse(Sample).ToString();
            CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;

            Assert.Equal(Sample, written);
            Assert.Equal(Value.List("😀\n/", long.MinValue), Value.Parse(" [ \"\\ud83d\\uDE00\\n\\/\" , -9223372036854775808 ] "));
        }

        public static void JsonAcceptsWhatDotNetAccepts()
        {
            const string Letters = "{}[],:\"\\ \n-+.019eEtu";
            var random = new Random(1);
            for (var round = 0; round < 5_000; round++)
            {
                var at = random.Next(Sample.Length);
                var text = Sample.Remove(at, random.Next(2)).Insert(at, Letters[random.Next(Letters.Length)].ToString());

                // .NET takes numbers beyond a double's range, and refuses half a surrogate pair.
                if (!text.Contains("1E+300,") || !text.Contains("😀")) continue;
                var isJson = Accepts<JsonException>(() => JsonDocument.Parse(text));
                Assert.Equal(isJson, Accepts<FormatException>(() => Value.Parse(text)), text);
            }
        }

        public static void MalformedJsonIsRefused()
        {
            foreach (var text in new[] { "", "nul", "01", "1.", "1e999", "[1,]", "{\"a\"}", "\"\\u12", "1 2", new string('[', 100_000) })
            {
                Assert.Throws<FormatException>(() => Value.Parse(text), text[..Math.Min(text.Length, 20)]);
            }
        }

        public static void AValueIsReadOnlyAsWhatItIs()
        {
            var value = Value.Map(("big", ulong.MaxValue), ("half", 0.5));
            Assert.That(value["none"]["deeper"][3].IsNull, "lookups in what is missing give null");
            Assert.That(value.With("half", 1) != value && value["half"] == 0.5, "With makes a copy");

            Assert.Throws<FormatException>(() => value["big"].AsLong());
            Assert.Throws<FormatException>(() => value["half"].AsInt());
            Assert.Throws<FormatException>(() => Value.List(double.NaN));
            Assert.Throws<FormatException>(() => Enumerable.Range(0, 99).Aggregate(value, (inner, _) => Value.List(inner)).ToString());
        }

        public static void MessagePackOfEveryFormatIsRead()
        {
            Assert.Json("[-1,-128,-2,-3,-4]", Unpack("95 ff d080 d1fffe d2fffffffd d3fffffffffffffffc"));
            Assert.Json("[1.5,2.5,'a','b','c']", Unpack("95 ca3fc00000 cb4004000000000000 d90161 da000162 db0000000163"));
            Assert.Json("[[],{'k':false},{}]", Unpack("dc0003 dd00000000 de0001a16bc2 df00000000"));
            Assert.Json("[null,null,null,true]", Unpack("94 c402aabb d505aabb c70105aa c3"));

            var large = Value.List(new string('x', 70_000), Value.List(Enumerable.Repeat<Value>("é", 300)));
            Assert.Equal(large, MessagePackReader.Read(MessagePackWriter.Write(large)));
        }

        public static void MalformedMessagePackIsRefusedWithoutLargeAllocations()
        {
            // Each of these lists claims 60,000 items, which the rest of the message could hold.
            var nested = string.Concat(Enumerable.Repeat("dcea60", 30_000));
            foreach (var hex in new[] { "", "c1", "cd01", "0101", "a561", "810101", "ddffffffff", "db7fffffff", "c9ffffffff", nested })
            {
                var bytes = Convert.FromHexString(hex);
                var before = GC.GetAllocatedBytesForCurrentThread();
                Assert.Throws<FormatException>(() => MessagePackReader.Read(bytes), hex[..Math.Min(hex.Length, 20)]);
                Assert.That(GC.GetAllocatedBytesForCurrentThread() - before < 500_000, "little is allocated");
            }
        }

        private static Value Unpack(string hex) => MessagePackReader.Read(Convert.FromHexString(hex.Replace(" ", "")));

        private static bool Accepts<TRefusal>(Action parse)
            where TRefusal : Exception
        {
            try
            {
                parse();
                return true;
            }
            catch (TRefusal)
            {
                return false;
            }
        }
    }
}
