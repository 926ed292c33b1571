using System;
using System.Globalization;
using System.Linq;

namespace IceFarm.Tests
{
    /// <summary>What C#, Rust and TypeScript must agree on to the bit.</summary>
    internal static class VectorTests
    {
        public static void TerrainAndChunksAreTheServers()
        {
            var lines = Repository.Read("crates/model/world/tests/golden/terrain.txt").Split('\n');
            var fields = lines.Select(line => line.Split(' ')).Where(words => words[0] == "field").ToList();
            Assert.That(fields.Count > 1_000 && fields.GroupBy(words => words[1]).Count() > 3, "there are many fields and seeds");

            foreach (var words in fields)
            {
                var numbers = words[1..^1].Select(word => ulong.Parse(word, CultureInfo.InvariantCulture)).ToArray();
                var (seed, place, chunk, offset) = (numbers[0], new Place((int)numbers[1], (int)numbers[2]), numbers[4], numbers[5]);

                Assert.Equal(Enum.Parse<TerrainKind>(words[^1], ignoreCase: true), new TerrainMap(seed)[place], $"at {place} of {seed}");
                Assert.Equal(new Block(0, (int)(chunk & 0x3fff), (int)(chunk >> 14)), place.Chunk);
                Assert.Equal(place, place.Chunk.CellAt(offset));
            }
        }

        public static void BannersFollowFromNames()
        {
            var vectors = Read("banners.json");
            Assert.That(vectors.Length > 10, "there are vectors");

            foreach (var vector in vectors) Assert.Equal(vector[1].AsInt(), Banner.Of(vector[0].AsString()), $"for {vector[0]}");
        }

        public static void IntegersTravelAsTheGatewaysBytes()
        {
            var vectors = Read("u64.json");
            Assert.That(vectors.Length > 15, "there are vectors");

            foreach (var vector in vectors)
            {
                var (digits, bytes) = (vector[0].AsString(), Hex.Decode(vector[1].AsString()));
                Assert.Equal(ulong.Parse(digits, CultureInfo.InvariantCulture), MessagePackReader.Read(bytes).AsULong());
                Assert.Sequence(MessagePackWriter.Write(Value.Parse(digits)), bytes);
            }
        }

        private static Value[] Read(string name) =>
            Value.Parse(Repository.Read($"game-client/packages/sdk/vectors/{name}")).Items.ToArray();
    }
}
