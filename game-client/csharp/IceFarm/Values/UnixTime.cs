using System;

namespace IceFarm
{
    /// <summary>Reads the protocol's times, which are Unix milliseconds.</summary>
    internal static class UnixTime
    {
        private static readonly ulong Latest = (ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

        public static DateTimeOffset Read(Value ms) => DateTimeOffset.FromUnixTimeMilliseconds((long)Math.Min(ms.AsULong(), Latest));

        public static DateTimeOffset? ReadOrNull(Value ms) => ms.IsNull ? null : Read(ms);
    }
}
