using System;
using System.Globalization;
using System.Linq;

namespace IceFarm
{
    /// <summary>A number that is no integer of 64 bits. One that was read keeps its text, so that writing it back loses no digit.</summary>
    internal sealed class Real
    {
        /// <summary>No serializer needs more digits for a double.</summary>
        private const int DoubleDigits = 17;

        private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

        private readonly string? _text;

        public Real(double nearest, string? text = null)
        {
            Nearest = double.IsFinite(nearest) ? nearest : throw new FormatException("JSON has only finite numbers");
            _text = text;
        }

        public double Nearest { get; }

        /// <summary>The significant digits, if there are too many for <see cref="Nearest"/> to tell two numbers apart.</summary>
        private string? LongDigits
        {
            get
            {
                var mantissa = (_text ?? "").TakeWhile(letter => letter is not ('e' or 'E'));
                var digits = string.Concat(mantissa.Where(char.IsDigit)).Trim('0');
                return digits.Length > DoubleDigits ? digits : null;
            }
        }

        public override bool Equals(object? obj) => obj is Real other && Nearest == other.Nearest && LongDigits == other.LongDigits;

        public override int GetHashCode() => Nearest.GetHashCode();

        public override string ToString()
        {
            if (_text != null) return _text;

            // Under Mono, "R" gives some numbers too few digits.
            var digits = Nearest.ToString("R", Invariant);
            if (double.Parse(digits, Invariant) != Nearest) digits = Nearest.ToString("G17", Invariant);

            // Without a point, 2.0 would come back as an integer.
            return digits.Contains('.') || digits.Contains('E') ? digits : digits + ".0";
        }
    }
}
