using System;

namespace IceFarm
{
    /// <summary>A rectangle of cells that a gateway accepts as a view.</summary>
    internal sealed class View
    {
        private const int CoarsestLevel = 7;
        private const int MaxSide = 1_024;
        private const int MaxBlocks = 128;

        private readonly int _level;
        private readonly int _left;
        private readonly int _top;
        private readonly int _right;
        private readonly int _bottom;

        /// <summary>Cuts the rectangle at the world's edge.</summary>
        public View(int level, int x, int y, int width, int height)
        {
            if (level is < 0 or > CoarsestLevel) throw new ArgumentOutOfRangeException(nameof(level), level, "levels are 0 to 7");

            var lastCell = (Place.WorldSide - 1) >> (2 * level);
            _level = level;
            _left = Math.Max(x, 0);
            _top = Math.Max(y, 0);
            _right = (int)Math.Clamp((long)x + width - 1, -1, lastCell);
            _bottom = (int)Math.Clamp((long)y + height - 1, -1, lastCell);
            if (_right < _left || _bottom < _top) throw new ArgumentException("the rectangle has no cell of the world");

            var blocks = (Last.X - First.X + 1) * (Last.Y - First.Y + 1);
            if (_right - _left >= MaxSide || _bottom - _top >= MaxSide || blocks > MaxBlocks)
            {
                throw new ArgumentException($"a view has at most {MaxSide} cells a side and {MaxBlocks} blocks: watch a coarser level");
            }
        }

        private Block First => new(_level, _left / Block.Side, _top / Block.Side);

        private Block Last => new(_level, _right / Block.Side, _bottom / Block.Side);

        public bool Touches(Block block) =>
            block.Level == _level && block.X >= First.X && block.X <= Last.X && block.Y >= First.Y && block.Y <= Last.Y;

        public bool HasSameBlocks(View? other) => other != null && First == other.First && Last == other.Last;

        public Value ToLook(uint id, Value have) => Value.Map(
            ("type", "look"), ("id", id), ("level", _level),
            ("x", _left), ("y", _top), ("w", _right - _left + 1), ("h", _bottom - _top + 1), ("have", have));
    }
}
