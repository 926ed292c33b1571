using System;
using System.Linq;
using System.Text;

namespace IceFarm
{
    /// <summary>The keys of shared documents.</summary>
    internal static class DocumentKey
    {
        private const int MaxBytes = 64;

        /// <summary>Throws unless it is a key. In a path, a leading ~, a trailing NUL or half a surrogate pair could address another.</summary>
        public static void Check(string key)
        {
            var bytes = Encoding.UTF8.GetBytes(key);
            if (bytes.Length is 0 or > MaxBytes || key[0] == '~' || key.Any(char.IsControl) || Encoding.UTF8.GetString(bytes) != key)
            {
                throw new ArgumentException($"a key has 1 to {MaxBytes} bytes of text without control characters, and no ~ first", nameof(key));
            }
        }
    }
}
