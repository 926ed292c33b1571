using System;

namespace IceFarm
{
    /// <summary>A rectangle of cells that a gateway accepts as a view.</summary>
    internal sealed class View
    {
        private const int CoarsestLevel = 7;
        private const int MaxSide = 1_024;
        private const int MaxBlocks = 128;

        /// <summary>A screen's margin is this many fields, or one for so many of its longer side.</summary>
        private const int MinMargin = 4, FieldsPerMargin = 16;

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

        private int Margin
        {
            get
            {
                var side = Math.Max(_right - _left, _bottom - _top) + 1;
                return _level > 0 ? 0 : Math.Min(Math.Max(MinMargin, side / FieldsPerMargin), (MaxSide - side) / 2);
            }
        }

        /// <summary>The rectangle in which a screen needs every change at once. The margin never adds a block.</summary>
        public View WithMargin()
        {
            var left = Before(_left, Margin);
            var top = Before(_top, Margin);
            return new View(_level, left, top, After(_right, Margin) - left + 1, After(_bottom, Margin) - top + 1);
        }

        /// <summary>Whether this screen has crossed half of an earlier one's margin. The rest gives held changes time to arrive.</summary>
        public bool IsLeaving(View earlier)
        {
            if (_level > 0) return false;

            var lead = Margin / 2;
            return Before(_left, lead) < Before(earlier._left, earlier.Margin)
                || Before(_top, lead) < Before(earlier._top, earlier.Margin)
                || After(_right, lead) > After(earlier._right, earlier.Margin)
                || After(_bottom, lead) > After(earlier._bottom, earlier.Margin);
        }

        public bool Touches(Block block) =>
            block.Level == _level && block.X >= First.X && block.X <= Last.X && block.Y >= First.Y && block.Y <= Last.Y;

        public bool HasSameBlocks(View? other) => other != null && First == other.First && Last == other.Last;

        public Value ToLook(uint id, Value have) => Value.Map(
            ("type", "look"), ("id", id), ("level", _level),
            ("x", _left), ("y", _top), ("w", _right - _left + 1), ("h", _bottom - _top + 1), ("have", have));

        private static int Before(int cell, int margin) => cell - Math.Min(margin, cell % Block.Side);

        private static int After(int cell, int margin) => cell + Math.Min(margin, Block.Side - 1 - (cell % Block.Side));
    }
}
