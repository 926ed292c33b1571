using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;

namespace IceFarm
{
    /// <summary>Reads JSON (RFC 8259). Anything else is a <see cref="FormatException"/>.</summary>
    internal sealed class JsonReader
    {
        private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

        private readonly string _text;
        private int _at;

        private JsonReader(string text) => _text = text;

        public static Value Read(string text)
        {
            var reader = new JsonReader(text);
            var value = reader.ReadValue(0);
            return reader._at == text.Length ? value : throw reader.Expected("the end");
        }

        /// <summary>Reads a value and the whitespace around it.</summary>
        private Value ReadValue(int depth)
        {
            if (depth > Value.MaxDepth) throw Expected($"at most {Value.MaxDepth} levels");

            SkipWhitespace();
            Value value =
                Take("{") ? ReadMap(depth)
                : Take("[") ? ReadList(depth)
                : Take("\"") ? ReadString()
                : Take("true") ? true
                : Take("false") ? false
                : Take("null") ? Value.Null
                : ReadNumber();
            SkipWhitespace();
            return value;
        }

        private Value ReadMap(int depth)
        {
            var members = new Dictionary<string, Value>();
            SkipWhitespace();
            if (Take("}")) return Value.Own(members);

            do
            {
                SkipWhitespace();
                Require("\"");
                var name = ReadString();
                SkipWhitespace();
                Require(":");
                members[name] = ReadValue(depth + 1);
            }
            while (Take(","));

            Require("}");
            return Value.Own(members);
        }

        private Value ReadList(int depth)
        {
            var items = new List<Value>();
            SkipWhitespace();
            if (Take("]")) return Value.Own(items);

            do items.Add(ReadValue(depth + 1));
            while (Take(","));

            Require("]");
            return Value.Own(items);
        }

        private string ReadString()
        {
            var text = new StringBuilder();
            for (var next = Next(); next != '"'; next = Next())
            {
                if (next < ' ') throw Expected("an escaped control character");
                text.Append(next == '\\' ? ReadEscape() : next);
            }

            return text.ToString();
        }

        private char ReadEscape() => Next() switch
        {
            '"' => '"',
            '\\' => '\\',
            '/' => '/',
            'b' => '\b',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'u' => (char)((ReadHexDigit() << 12) | (ReadHexDigit() << 8) | (ReadHexDigit() << 4) | ReadHexDigit()),
            _ => throw Expected("an escape"),
        };

        private int ReadHexDigit() => Next() is var digit && Uri.IsHexDigit(digit) ? Uri.FromHex(digit) : throw Expected("a hex digit");

        private Value ReadNumber()
        {
            var start = _at;
            Take("-");
            if (!Take("0")) RequireDigits();
            if (Take(".")) RequireDigits();
            if (Take("e") || Take("E"))
            {
                if (!Take("+")) Take("-");
                RequireDigits();
            }

            var number = _text.AsSpan(start, _at - start);
            if (ulong.TryParse(number, NumberStyles.None, Invariant, out var unsigned)) return unsigned;
            if (long.TryParse(number, NumberStyles.AllowLeadingSign, Invariant, out var signed)) return signed;
            if (!double.TryParse(number, NumberStyles.Float, Invariant, out var nearest)) throw Expected("a smaller number");
            return Value.Of(new Real(nearest, number.ToString()));
        }

        private void RequireDigits()
        {
            var start = _at;
            while (_at < _text.Length && _text[_at] is >= '0' and <= '9') _at++;
            if (_at == start) throw Expected("a value");
        }

        private void SkipWhitespace()
        {
            while (_at < _text.Length && _text[_at] is ' ' or '\t' or '\n' or '\r') _at++;
        }

        private char Next() => _at < _text.Length ? _text[_at++] : throw Expected("more");

        private bool Take(string token)
        {
            var isNext = string.CompareOrdinal(_text, _at, token, 0, token.Length) == 0;
            if (isNext) _at += token.Length;
            return isNext;
        }

        private void Require(string token)
        {
            if (!Take(token)) throw Expected(token);
        }

        private FormatException Expected(string what) => new($"not JSON: expected {what} at character {_at}");
    }
}
