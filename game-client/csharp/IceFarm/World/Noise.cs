using System.Linq;

namespace IceFarm
{
    /// <summary>Value noise, identical to the server's to the bit. <c>crates/model/world/src/terrain/noise.rs</c> explains it.</summary>
    internal sealed class Noise
    {
        /// <summary>Half of the greatest height.</summary>
        public const int Middle = 1 << 15;

        private readonly uint _seed;
        private uint _octaves;

        public Noise(ulong seed) => _seed = Mix((uint)(seed & uint.MaxValue) ^ Mix((uint)(seed >> 32) ^ 0x1cea_9e50));

        /// <summary>The height at a field, 0 to 65,535.</summary>
        public delegate int Landscape(Place place);

        /// <summary>The world's next landscape. Each octave has a seed of its own, so the order of the calls matters.</summary>
        public Landscape Next(params (int Shift, uint Weight)[] shapes)
        {
            var octaves = shapes.Select(shape => new Octave(_seed, ++_octaves, shape.Shift, shape.Weight)).ToArray();
            return place =>
            {
                uint sum = 0;
                foreach (var octave in octaves) sum += octave.WeightedHeight((uint)place.X, (uint)place.Y);
                return (int)(sum >> 8);
            };
        }

        private static uint Mix(uint hash)
        {
            hash = unchecked((hash ^ (hash >> 16)) * 0x85eb_ca6b);
            hash = unchecked((hash ^ (hash >> 13)) * 0xc2b2_ae35);
            return hash ^ (hash >> 16);
        }

        /// <summary>One lattice of pseudo-random heights, turned and shifted against the grid.</summary>
        private sealed class Octave
        {
            private readonly int _shift;
            private readonly uint _weight;
            private readonly uint _seed;
            private readonly uint _slideX;
            private readonly uint _slideY;
            private readonly bool _isClockwise;

            public Octave(uint worldSeed, uint number, int shift, uint weight)
            {
                _shift = shift;
                _weight = weight;
                _seed = Mix(unchecked(worldSeed + (number * 0x9e37_79b9)));
                _slideX = Mix(_seed ^ 1) >> 8;
                _slideY = Mix(_seed ^ 2) >> 8;
                _isClockwise = number % 2 == 0;
            }

            public uint WeightedHeight(uint x, uint y)
            {
                var u = (2 * x) + (_isClockwise ? y : Place.WorldSide - y) + _slideX;
                var v = (2 * y) + (_isClockwise ? Place.WorldSide - x : x) + _slideY;
                var (column, row) = (u >> _shift, v >> _shift);

                var right = Ease(u);
                var north = Blend(Corner(column, row), Corner(column + 1, row), right);
                var south = Blend(Corner(column, row + 1), Corner(column + 1, row + 1), right);
                return Blend(north, south, Ease(v)) * _weight;
            }

            private static uint Blend(uint from, uint to, uint at) => ((from * (4_096 - at)) + (to * at)) >> 12;

            private uint Ease(uint at)
            {
                var t = ((at & ((1u << _shift) - 1)) << 12) >> _shift;
                return (((t * t) >> 12) * (12_288 - (2 * t))) >> 12;
            }

            private uint Corner(uint column, uint row)
            {
                var hash = unchecked(_seed ^ (column * 0x85eb_ca6b) ^ (row * 0xc2b2_ae35));
                return unchecked((hash ^ (hash >> 15)) * 0x2c1b_3c6d) >> 16;
            }
        }
    }
}
