using System;
using System.Globalization;
using System.Linq;
#if NET
using System.Text.Json;
#endif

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

        public static void NumbersThatNoDoubleHoldsAreWrittenBackAsTheyWereRead()
        {
            const string Numbers =
                "[76561198012345679,18446744073709551617,-9223372036854775809,100000000000000000000,0.1234567890123456789012,1e-400]";
            Assert.Equal(Numbers, Value.Parse(Numbers).ToString());

            Assert.That(Value.Parse("18446744073709551617") != Value.Parse("18446744073709551618"), "two ids differ");
            Assert.Equal(0.5, Value.Parse("0.50000000000000000001").AsDouble());
            Assert.Equal(Value.List(0.1, 1.5, 1000.0, 0.0), Value.Parse("[0.10000000000000001,1.50,1e3,0.0]"));
        }

        public static void EveryDoubleSurvivesARoundTrip()
        {
            var random = new Random(1);
            var numbers = Enumerable.Range(-300, 600).Select(exponent => random.NextDouble() * Math.Pow(10, exponent));
            foreach (Value number in numbers.Concat(new[] { 0.84551240822557006, double.MaxValue, double.Epsilon }))
            {
                Assert.Equal(number, Value.Parse(number.ToString()));
            }

            // JavaScript prints 16 digits where Mono prints 17.
            Assert.Equal<Value>(1.0 / 3, Value.Parse("0.3333333333333333"));
        }

        public static void HalfOfASurrogatePairIsEscaped() =>
            Assert.Equal("[\"😀\\ud83d\",\"\\ude00\"]", Value.List("😀😀"[..3], "😀"[1..]).ToString());

#if NET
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
#endif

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
                var bytes = Hex.Decode(hex);
                var before = GC.GetAllocatedBytesForCurrentThread();
                Assert.Throws<FormatException>(() => MessagePackReader.Read(bytes), hex[..Math.Min(hex.Length, 20)]);
                Assert.That(GC.GetAllocatedBytesForCurrentThread() - before < 500_000, "little is allocated");
            }
        }

        private static Value Unpack(string hex) => MessagePackReader.Read(Hex.Decode(hex.Replace(" ", "")));

#if NET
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
#endif
    }
}
