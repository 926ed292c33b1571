using System;
using System.IO;

namespace IceFarm.Tests
{
    /// <summary>The checkout in which the tests were built.</summary>
    internal static class Repository
    {
        private static readonly string Root = FindRoot(new DirectoryInfo(AppContext.BaseDirectory));

        /// <summary>The server program: <c>ICEFARM</c>, or else what <c>cargo build</c> makes.</summary>
        public static string Server => Environment.GetEnvironmentVariable("ICEFARM") ?? Path.Combine(Root, "target/debug/icefarm");

        public static string Read(string path) => File.ReadAllText(Path.Combine(Root, path));

        private static string FindRoot(DirectoryInfo folder) =>
            File.Exists(Path.Combine(folder.FullName, "Cargo.lock"))
                ? folder.FullName
                : FindRoot(folder.Parent ?? throw new DirectoryNotFoundException("the tests run only inside the repository"));
    }
}
