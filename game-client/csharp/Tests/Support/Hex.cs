using System;
using System.Linq;

namespace IceFarm.Tests
{
    /// <summary>Mono has no <c>Convert.FromHexString</c>.</summary>
    internal static class Hex
    {
        public static byte[] Decode(string hex) =>
            Enumerable.Range(0, hex.Length / 2).Select(at => Convert.ToByte(hex.Substring(2 * at, 2), 16)).ToArray();
    }
}
