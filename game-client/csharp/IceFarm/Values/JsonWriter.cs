using System;
using System.Globalization;
using System.Text;

namespace IceFarm
{
    /// <summary>Writes JSON without whitespace, whatever the player's locale.</summary>
    internal static class JsonWriter
    {
        private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

        public static string Write(Value value)
        {
            var json = new StringBuilder();
            Write(json, value, 0);
            return json.ToString();
        }

        private static void Write(StringBuilder json, Value value, int depth)
        {
            if (depth > Value.MaxDepth) throw new FormatException($"a value has more than {Value.MaxDepth} levels");

            switch (value.Kind)
            {
                case ValueKind.Null: json.Append("null"); break;
                case ValueKind.Boolean: json.Append(value.AsBool() ? "true" : "false"); break;
                case ValueKind.Number: json.Append(Digits(value)); break;
                case ValueKind.Text: WriteString(json, value.AsString()); break;
                case ValueKind.List: WriteList(json, value, depth); break;
                case ValueKind.Map: WriteMap(json, value, depth); break;
            }
        }

        private static string Digits(Value number)
        {
            if (number.IsUnsigned) return number.AsULong().ToString(Invariant);
            if (number.IsNegative) return number.AsLong().ToString(Invariant);
            return number.AsReal().ToString();
        }

        private static void WriteString(StringBuilder json, string text)
        {
            json.Append('"');
            for (var at = 0; at < text.Length; at++)
            {
                // UTF-8 would replace half of a surrogate pair silently. The gateway refuses its escape, and says why.
                var next = text[at];
                if (next is '"' or '\\') json.Append('\\').Append(next);
                else if (char.IsSurrogatePair(text, at)) json.Append(next).Append(text[++at]);
                else if (next < ' ' || char.IsSurrogate(next)) json.Append("\\u").Append(((int)next).ToString("x4", Invariant));
                else json.Append(next);
            }

            json.Append('"');
        }

        private static void WriteList(StringBuilder json, Value list, int depth)
        {
            var separator = "";
            json.Append('[');
            foreach (var item in list.Items)
            {
                Write(json.Append(separator), item, depth + 1);
                separator = ",";
            }

            json.Append(']');
        }

        private static void WriteMap(StringBuilder json, Value map, int depth)
        {
            var separator = "";
            json.Append('{');
            foreach (var (name, member) in map.Members)
            {
                WriteString(json.Append(separator), name);
                Write(json.Append(':'), member, depth + 1);
                separator = ",";
            }

            json.Append('}');
        }
    }
}
