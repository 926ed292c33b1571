using System;

namespace IceFarm
{
    /// <summary>64 × 64 cells of one level. A cell has sides of 4^level fields, so a block of level 0 is a chunk of fields.</summary>
    public readonly struct Block : IEquatable<Block>
    {
        /// <summary>The number of cells along each side of a block.</summary>
        public const int Side = 64;

        /// <summary>The block in a column and a row of a level's blocks.</summary>
        public Block(int level, int x, int y) => (Level, X, Y) = (level, x, y);

        /// <summary>From 0, where a cell is a field, to 7, where the world is one block.</summary>
        public int Level { get; }

        /// <summary>The column, in blocks.</summary>
        public int X { get; }

        /// <summary>The row, in blocks.</summary>
        public int Y { get; }

        /// <summary>Whether two blocks are the same.</summary>
        public static bool operator ==(Block left, Block right) => left.Equals(right);

        /// <summary>Whether two blocks differ.</summary>
        public static bool operator !=(Block left, Block right) => !left.Equals(right);

        /// <inheritdoc/>
        public bool Equals(Block other) => Level == other.Level && X == other.X && Y == other.Y;

        /// <inheritdoc/>
        public override bool Equals(object? obj) => obj is Block other && Equals(other);

        /// <inheritdoc/>
        public override int GetHashCode() => HashCode.Combine(Level, X, Y);

        /// <inheritdoc/>
        public override string ToString() => $"{X},{Y} of level {Level}";

        /// <summary>The cell that a row of a frame is about.</summary>
        internal Place CellAt(Value offset)
        {
            var at = offset.AsInt();
            if (at is < 0 or >= Side * Side) throw new FormatException($"a block has no cell {at}");

            return Place.Read(((long)X * Side) + (at % Side), ((long)Y * Side) + (at / Side));
        }
    }
}
