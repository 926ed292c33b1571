using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>What a <see cref="Value"/> holds.</summary>
    public enum ValueKind
    {
        /// <summary>Nothing.</summary>
        Null,
        /// <summary>True or false.</summary>
        Boolean,
        /// <summary>A number. Integers are exact from -2^63 to 2^64 - 1. Any other that was read is written back unchanged.</summary>
        Number,
        /// <summary>A string.</summary>
        Text,
        /// <summary>A list of values.</summary>
        List,
        /// <summary>Values by name.</summary>
        Map,
    }

    /// <summary>
    /// An immutable JSON value: a document, or the arguments or the result of a call. Reading it as a kind that it is not throws a
    /// <see cref="FormatException"/>. The default is <see cref="Null"/>.
    /// </summary>
    public readonly struct Value : IEquatable<Value>
    {
        /// <summary>The deepest nesting that is read or written. A document has at most 32 levels, and an answer adds a few.</summary>
        internal const int MaxDepth = 64;

        // Land frames are mostly small integers. These live in `_bits`, and `_content` has a shared tag, so they allocate nothing.
        private static readonly object Unsigned = new();
        private static readonly object Negative = new();

        private readonly object? _content;
        private readonly ulong _bits;

        private Value(object? content, ulong bits = 0)
        {
            _content = content;
            _bits = bits;
        }

        /// <summary>JSON's <c>null</c>.</summary>
        public static Value Null => default;

        /// <summary>What the value holds.</summary>
        public ValueKind Kind => _content switch
        {
            null => ValueKind.Null,
            bool => ValueKind.Boolean,
            string => ValueKind.Text,
            List<Value> => ValueKind.List,
            Dictionary<string, Value> => ValueKind.Map,
            _ => ValueKind.Number,
        };

        /// <summary>Whether the value is <see cref="Null"/>.</summary>
        public bool IsNull => _content is null;

        /// <summary>The items of a list. Null has none.</summary>
        public IReadOnlyList<Value> Items => IsNull ? Array.Empty<Value>() : _content as IReadOnlyList<Value> ?? throw IsNot("a list");

        /// <summary>The members of a map. Null has none.</summary>
        public IReadOnlyDictionary<string, Value> Members =>
            IsNull ? new Dictionary<string, Value>() : _content as Dictionary<string, Value> ?? throw IsNot("a map");

        internal bool IsUnsigned => _content == Unsigned;

        internal bool IsNegative => _content == Negative;

        /// <summary>A member of a map, or null if there is none. Null has no members, so lookups can be chained.</summary>
        public Value this[string name] => !IsNull && Members.TryGetValue(name, out var member) ? member : Null;

        /// <summary>An item of a list, or null if there is none.</summary>
        public Value this[int index] => index >= 0 && index < Items.Count ? Items[index] : Null;

        /// <summary>A boolean as a value.</summary>
        public static implicit operator Value(bool value) => new(value);

        /// <summary>An integer as a value.</summary>
        public static implicit operator Value(int value) => (long)value;

        /// <summary>An integer as a value.</summary>
        public static implicit operator Value(uint value) => (ulong)value;

        /// <summary>An integer as a value.</summary>
        public static implicit operator Value(long value) => new(value < 0 ? Negative : Unsigned, unchecked((ulong)value));

        /// <summary>An integer as a value.</summary>
        public static implicit operator Value(ulong value) => new(Unsigned, value);

        /// <summary>A finite number as a value.</summary>
        public static implicit operator Value(double value) => Of(new Real(value));

        /// <summary>A string, or null, as a value.</summary>
        public static implicit operator Value(string? value) => new(value);

        /// <summary>Whether two values have the same content.</summary>
        public static bool operator ==(Value left, Value right) => left.Equals(right);

        /// <summary>Whether two values differ.</summary>
        public static bool operator !=(Value left, Value right) => !left.Equals(right);

        /// <summary>A list: <c>Value.List(1, "two")</c>.</summary>
        public static Value List(params Value[] items) => List(items.AsEnumerable());

        /// <summary>A list with a copy of the items.</summary>
        public static Value List(IEnumerable<Value> items) => new(items.ToList());

        /// <summary>A map: <c>Value.Map(("item", "spade"), ("count", 2))</c>.</summary>
        public static Value Map(params (string Name, Value Value)[] members) => Map(members.AsEnumerable());

        /// <summary>A map with a copy of the members. Of two with the same name, the last counts.</summary>
        public static Value Map(IEnumerable<(string Name, Value Value)> members)
        {
            var map = new Dictionary<string, Value>();
            foreach (var (name, value) in members) map[name] = value;
            return new Value(map);
        }

        /// <summary>Reads JSON, such as an engine's serializer writes.</summary>
        /// <exception cref="FormatException">The text is not JSON, or has more than 64 levels.</exception>
        public static Value Parse(string json) => JsonReader.Read(json);

        /// <summary>A copy of this map with one member set. Null counts as an empty map.</summary>
        public Value With(string name, Value value) => new(new Dictionary<string, Value>(Members) { [name] = value });

        /// <summary>The value as a boolean.</summary>
        public bool AsBool() => _content as bool? ?? throw IsNot("a boolean");

        /// <summary>The value as a string.</summary>
        public string AsString() => _content as string ?? throw IsNot("a string");

        /// <summary>The value as an integer of 32 bits.</summary>
        public int AsInt() => AsLong() is >= int.MinValue and <= int.MaxValue and var fits ? (int)fits : throw IsNot("an int");

        /// <summary>The value as an integer of 64 bits.</summary>
        public long AsLong() => IsNegative || (IsUnsigned && _bits <= long.MaxValue) ? unchecked((long)_bits) : throw IsNot("a long");

        /// <summary>The value as an unsigned integer of 64 bits.</summary>
        public ulong AsULong() => IsUnsigned ? _bits : throw IsNot("an unsigned integer");

        /// <summary>Any number, rounded if need be.</summary>
        public double AsDouble() => IsUnsigned ? _bits : IsNegative ? (double)AsLong() : AsReal().Nearest;

        /// <summary>The value as JSON without whitespace.</summary>
        public override string ToString() => JsonWriter.Write(this);

        /// <summary>Whether the other value has the same content. The order of members does not count, and 1 differs from 1.0.</summary>
        public bool Equals(Value other) => (_content, other._content) switch
        {
            (List<Value> mine, List<Value> theirs) => mine.SequenceEqual(theirs),
            (Dictionary<string, Value> mine, Dictionary<string, Value> theirs) =>
                mine.Count == theirs.Count && mine.All(member => theirs.TryGetValue(member.Key, out var same) && same == member.Value),
            _ => Equals(_content, other._content) && _bits == other._bits,
        };

        /// <inheritdoc/>
        public override bool Equals(object? obj) => obj is Value other && Equals(other);

        /// <inheritdoc/>
        public override int GetHashCode() => Kind is ValueKind.List or ValueKind.Map ? (int)Kind : HashCode.Combine(_content, _bits);

        /// <summary>Takes over a list that nobody else holds.</summary>
        internal static Value Own(List<Value> items) => new(items);

        /// <summary>Takes over a map that nobody else holds.</summary>
        internal static Value Own(Dictionary<string, Value> members) => new(members);

        /// <summary>A map without its null members, for messages with optional keys.</summary>
        internal static Value Sparse(params (string Name, Value Value)[] members) => Map(members.Where(member => !member.Value.IsNull));

        internal static Value Of(Real number) => new(number);

        internal Real AsReal() => _content as Real ?? throw IsNot("a number");

        internal string? AsStringOrNull() => IsNull ? null : AsString();

        internal ulong? AsULongOrNull() => IsNull ? null : AsULong();

        private FormatException IsNot(string wanted) =>
            new($"expected {wanted}, found {(Kind is ValueKind.Text or ValueKind.List or ValueKind.Map ? Kind.ToString() : ToString())}");
    }
}
