using System;

namespace IceFarm
{
    /// <summary>The coordinates of a field.</summary>
    public readonly struct Place : IEquatable<Place>
    {
        /// <summary>The number of fields along each side of the world.</summary>
        public const int WorldSide = 1_000_000;

        /// <summary>The field in a column and a row.</summary>
        /// <exception cref="ArgumentOutOfRangeException">The world has no such field.</exception>
        public Place(int x, int y)
        {
            X = IsOnGrid(x) ? x : throw new ArgumentOutOfRangeException(nameof(x), x, "the world has no such column");
            Y = IsOnGrid(y) ? y : throw new ArgumentOutOfRangeException(nameof(y), y, "the world has no such row");
        }

        /// <summary>The column, from the west.</summary>
        public int X { get; }

        /// <summary>The row, from the north.</summary>
        public int Y { get; }

        /// <summary>The chunk that has the field.</summary>
        public Block Chunk => new(0, X / Block.Side, Y / Block.Side);

        /// <summary>Whether two places are the same.</summary>
        public static bool operator ==(Place left, Place right) => left.Equals(right);

        /// <summary>Whether two places differ.</summary>
        public static bool operator !=(Place left, Place right) => !left.Equals(right);

        /// <inheritdoc/>
        public bool Equals(Place other) => X == other.X && Y == other.Y;

        /// <inheritdoc/>
        public override bool Equals(object? obj) => obj is Place other && Equals(other);

        /// <inheritdoc/>
        public override int GetHashCode() => HashCode.Combine(X, Y);

        /// <inheritdoc/>
        public override string ToString() => $"{X},{Y}";

        /// <summary>A place that a gateway has named.</summary>
        internal static Place Read(Value x, Value y) =>
            IsOnGrid(x.AsLong()) && IsOnGrid(y.AsLong()) ? new Place(x.AsInt(), y.AsInt()) : throw new FormatException($"no field {x},{y}");

        private static bool IsOnGrid(long coordinate) => coordinate is >= 0 and < WorldSide;
    }
}
