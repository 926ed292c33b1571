using System;

namespace IceFarm
{
    /// <summary>The ground of a field. The rule book has the same names in lower case.</summary>
    public enum TerrainKind
    {
        /// <summary>Ice.</summary>
        Ice,
        /// <summary>Snow.</summary>
        Snow,
        /// <summary>Tundra.</summary>
        Tundra,
        /// <summary>Pine forest.</summary>
        Pine,
        /// <summary>Water, which nobody can own.</summary>
        Lake,
        /// <summary>Rock, which nobody can own.</summary>
        Rock,
    }

    /// <summary>The terrain of one world, which follows from its seed and is never sent. Any thread may read it.</summary>
    /// <remarks>It is identical to the server's. <c>crates/model/world/src/terrain/</c> explains the numbers.</remarks>
    public sealed class TerrainMap
    {
        /// <summary>The upper half of the seed of every world with continents.</summary>
        private const ulong ContinentsMark = 0x1_cea9;

        /// <summary>The upper half of the seed of every flat world.</summary>
        private const ulong FlatMark = 0x1_f1a7;

        private readonly Func<Place, TerrainKind> _at;

        /// <summary>The terrain of the world with this seed.</summary>
        public TerrainMap(ulong seed) => _at = seed >> 32 == ContinentsMark ? Continents(new Noise(seed)) : Hills(new Noise(seed), seed >> 32 == FlatMark);

        /// <summary>The terrain of a field.</summary>
        public TerrainKind this[Place place] => _at(place);

        /// <summary>Whether a player may own a field.</summary>
        public bool IsClaimable(Place place) => this[place] < TerrainKind.Lake;

        /// <summary>Hills, lakes and woods, which are much the same everywhere. A flat world has no lakes and no rocks.</summary>
        private static Func<Place, TerrainKind> Hills(Noise noise, bool isFlat)
        {
            const int Lowland = 20_000;
            var highlands = noise.Next((11, 256));
            var ridges = noise.Next((8, 150), (6, 74), (4, 32));
            var waters = noise.Next((7, 190), (5, 66));
            var warmths = noise.Next((12, 84), (9, 84), (7, 60), (4, 28));

            return place =>
            {
                var highland = highlands(place);
                if (!isFlat && highland > Lowland && Math.Abs(ridges(place) - Noise.Middle) < (highland - Lowland) >> 3) return TerrainKind.Rock;
                if (!isFlat && waters(place) < 19_500 - (highland >> 3)) return TerrainKind.Lake;

                var lie = warmths(place);
                return (lie - (lie >> 3) + (((place.Y >> 4) * 9) >> 6)) switch
                {
                    < 28_500 => TerrainKind.Ice,
                    < 33_500 => TerrainKind.Snow,
                    < 38_500 => TerrainKind.Tundra,
                    _ => TerrainKind.Pine,
                };
            };
        }

        /// <summary>Continents in a frozen sea.</summary>
        private static Func<Place, TerrainKind> Continents(Noise noise)
        {
            const int SeaLevel = 28_000, FarInland = 8_192, Valley = 2_200;
            var lands = noise.Next((19, 110), (17, 72), (15, 38), (12, 18), (9, 12), (6, 6));
            var ranges = noise.Next((18, 130), (15, 76), (9, 34), (6, 16));
            var waters = noise.Next((7, 170), (5, 86));
            var warmths = noise.Next((17, 96), (12, 40), (8, 64), (6, 56));

            return place =>
            {
                var (land, water) = (lands(place), waters(place));
                var fromMiddle = Math.Abs(water - Noise.Middle);
                if (land < SeaLevel) return fromMiddle < (place.Y >> 9) + 400 ? TerrainKind.Lake : TerrainKind.Ice;

                var inland = Math.Min(land - SeaLevel, FarInland);
                if (fromMiddle > Valley && Math.Abs(ranges(place) - Noise.Middle) < (inland >> 3) + (inland >> 4)) return TerrainKind.Rock;
                if (water < 15_500) return TerrainKind.Lake;

                var lie = warmths(place);
                return ((lie >> 1) + (lie >> 2) + (((place.Y >> 4) * 26) >> 6) + ((FarInland - inland) >> 1)) switch
                {
                    < 37_500 => TerrainKind.Snow,
                    < 47_500 => TerrainKind.Tundra,
                    _ => TerrainKind.Pine,
                };
            };
        }
    }
}
