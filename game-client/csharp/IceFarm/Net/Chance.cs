using System;
using System.Security.Cryptography;

namespace IceFarm
{
    /// <summary>Random ids, and the random waits that keep clients who fail together from returning together.</summary>
    internal static class Chance
    {
        private const long FirstBackoffMs = 250;

        /// <summary>128 secret bits: whoever guesses the key of a registration gets the player's token.</summary>
        public static string NewId()
        {
            var bytes = new byte[16];
            RandomNumberGenerator.Fill(bytes);
            return BitConverter.ToString(bytes).Replace("-", "");
        }

        public static int Below(int limit) => RandomNumberGenerator.GetInt32(limit);

        /// <summary>The wait, and up to half as much again.</summary>
        public static long AtLeast(long ms) => ms + (ms * Below(500) / 1_000);

        /// <summary>A wait that doubles with each earlier failure, up to half as much again as the cap.</summary>
        public static long Backoff(int failures, long capMs = 5_000) =>
            AtLeast(Math.Min(FirstBackoffMs << Math.Min(failures, 16), capMs));
    }
}
