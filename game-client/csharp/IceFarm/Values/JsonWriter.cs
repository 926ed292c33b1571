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

            // Without a point, 2.0 would come back as an integer.
            var digits = number.AsDouble().ToString("R", Invariant);
            return digits.Contains('.') || digits.Contains('E') ? digits : digits + ".0";
        }

        private static void WriteString(StringBuilder json, string text)
        {
            json.Append('"');
            foreach (var next in text)
            {
                if (next is '"' or '\\') json.Append('\\').Append(next);
                else if (next < ' ') json.Append("\\u").Append(((int)next).ToString("x4", Invariant));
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
