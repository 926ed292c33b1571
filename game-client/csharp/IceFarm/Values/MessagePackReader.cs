using System;
using System.Collections.Generic;
using System.Text;

namespace IceFarm
{
    /// <summary>Reads one MessagePack value. Anything else is a <see cref="FormatException"/>.</summary>
    internal sealed class MessagePackReader
    {
        /// <summary>Cap on the room that is reserved for items before they are read, since a length may be a lie.</summary>
        private const int MaxReserved = 64;

        private readonly byte[] _bytes;
        private int _at;

        private MessagePackReader(byte[] bytes) => _bytes = bytes;

        public static Value Read(byte[] bytes)
        {
            var reader = new MessagePackReader(bytes);
            var value = reader.ReadValue(0);
            return reader._at == bytes.Length ? value : throw Malformed("bytes follow the value");
        }

        private static FormatException Malformed(string why) => new($"not MessagePack: {why}");

        private Value ReadValue(int depth)
        {
            if (depth > Value.MaxDepth) throw Malformed($"more than {Value.MaxDepth} levels");

            int tag = Take(1)[0];
            return tag switch
            {
                <= 0x7f => tag,
                <= 0x8f => ReadMap(tag & 0x0f, depth),
                <= 0x9f => ReadList(tag & 0x0f, depth),
                <= 0xbf => ReadString(tag & 0x1f),
                0xc0 => Value.Null,
                0xc1 => throw Malformed("the tag 0xc1"),
                0xc2 => false,
                0xc3 => true,
                <= 0xc6 => Skip(ReadLength(1 << (tag - 0xc4))),
                <= 0xc9 => Skip(ReadLength(1 << (tag - 0xc7)) + 1),
                0xca => (double)BitConverter.Int32BitsToSingle((int)ReadSigned(4)),
                0xcb => BitConverter.Int64BitsToDouble(ReadSigned(8)),
                <= 0xcf => ReadUnsigned(1 << (tag - 0xcc)),
                <= 0xd3 => ReadSigned(1 << (tag - 0xd0)),
                <= 0xd8 => Skip((1 << (tag - 0xd4)) + 1),
                <= 0xdb => ReadString(ReadLength(1 << (tag - 0xd9))),
                <= 0xdd => ReadList(ReadLength(2 << (tag - 0xdc)), depth),
                <= 0xdf => ReadMap(ReadLength(2 << (tag - 0xde)), depth),
                _ => tag - 0x100,
            };
        }

        private Value ReadList(int count, int depth)
        {
            var items = new List<Value>(Math.Min(count, MaxReserved));
            while (items.Count < count) items.Add(ReadValue(depth + 1));
            return Value.Own(items);
        }

        private Value ReadMap(int count, int depth)
        {
            var members = new Dictionary<string, Value>();
            for (var read = 0; read < count; read++)
            {
                var name = ReadValue(depth + 1);
                members[name.Kind == ValueKind.Text ? name.AsString() : throw Malformed("a key is no string")] = ReadValue(depth + 1);
            }

            return Value.Own(members);
        }

        private Value ReadString(int length) => Encoding.UTF8.GetString(Take(length));

        /// <summary>Binary data and extensions read as null: only a key or a frame of a later release can have them.</summary>
        private Value Skip(int length)
        {
            Take(length);
            return Value.Null;
        }

        private int ReadLength(int size)
        {
            var length = ReadUnsigned(size);
            return length <= (ulong)(_bytes.Length - _at) ? (int)length : throw Malformed($"a length of {length} exceeds the message");
        }

        private ulong ReadUnsigned(int size)
        {
            ulong number = 0;
            foreach (var next in Take(size)) number = (number << 8) | next;
            return number;
        }

        private long ReadSigned(int size)
        {
            var unused = 64 - (8 * size);
            return unchecked((long)(ReadUnsigned(size) << unused)) >> unused;
        }

        /// <summary>Not a <c>ReadOnlySpan</c>, whose indexer has another signature in Debian's Mono.</summary>
        private Span<byte> Take(int length)
        {
            if (length > _bytes.Length - _at) throw Malformed("the message ends early");

            _at += length;
            return _bytes.AsSpan(_at - length, length);
        }
    }
}
