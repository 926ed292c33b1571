using System.Collections.Generic;
using System.Text;

namespace IceFarm
{
    /// <summary>Writes the SDK's own messages as MessagePack. They are shallow, and their numbers are unsigned.</summary>
    internal static class MessagePackWriter
    {
        public static byte[] Write(Value value)
        {
            var bytes = new List<byte>();
            Write(bytes, value);
            return bytes.ToArray();
        }

        private static void Write(List<byte> bytes, Value value)
        {
            switch (value.Kind)
            {
                case ValueKind.Null:
                    bytes.Add(0xc0);
                    break;
                case ValueKind.Boolean:
                    bytes.Add(value.AsBool() ? (byte)0xc3 : (byte)0xc2);
                    break;
                case ValueKind.Number:
                    WriteUnsigned(bytes, value.AsULong());
                    break;
                case ValueKind.Text:
                    var utf8 = Encoding.UTF8.GetBytes(value.AsString());
                    WriteLength(bytes, utf8.Length, shortTag: 0xa0, shortLimit: 32, longTag: 0xda);
                    bytes.AddRange(utf8);
                    break;
                case ValueKind.List:
                    WriteLength(bytes, value.Items.Count, shortTag: 0x90, shortLimit: 16, longTag: 0xdc);
                    foreach (var item in value.Items) Write(bytes, item);
                    break;
                case ValueKind.Map:
                    WriteLength(bytes, value.Members.Count, shortTag: 0x80, shortLimit: 16, longTag: 0xde);
                    foreach (var (name, member) in value.Members)
                    {
                        Write(bytes, name);
                        Write(bytes, member);
                    }

                    break;
            }
        }

        private static void WriteUnsigned(List<byte> bytes, ulong number)
        {
            if (number <= 0x7f) bytes.Add((byte)number);
            else if (number <= byte.MaxValue) WriteTagged(bytes, 0xcc, number, 1);
            else if (number <= ushort.MaxValue) WriteTagged(bytes, 0xcd, number, 2);
            else if (number <= uint.MaxValue) WriteTagged(bytes, 0xce, number, 4);
            else WriteTagged(bytes, 0xcf, number, 8);
        }

        private static void WriteLength(List<byte> bytes, int length, int shortTag, int shortLimit, int longTag)
        {
            if (length < shortLimit) bytes.Add((byte)(shortTag | length));
            else if (length <= ushort.MaxValue) WriteTagged(bytes, longTag, (ulong)length, 2);
            else WriteTagged(bytes, longTag + 1, (ulong)length, 4);
        }

        private static void WriteTagged(List<byte> bytes, int tag, ulong number, int size)
        {
            bytes.Add((byte)tag);
            for (var shift = 8 * (size - 1); shift >= 0; shift -= 8) bytes.Add((byte)((number >> shift) & 0xff));
        }
    }
}
