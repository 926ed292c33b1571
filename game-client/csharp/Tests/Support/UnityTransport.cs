using System;
using System.Net.Http;
using System.Reflection;

namespace IceFarm.Tests
{
    /// <summary>Unity's <c>HttpClient</c> is built on <c>HttpWebRequest</c>. Debian's Mono has that handler, but prefers another.</summary>
    internal static class UnityTransport
    {
        /// <summary>Under .NET, this is the ordinary transport.</summary>
        public static SystemTransport Create()
        {
            if (Type.GetType("Mono.Runtime") == null) return new SystemTransport();

            var outer = typeof(HttpClientHandler);
            var inner = outer.Assembly.GetType("System.Net.Http.MonoWebRequestHandler", throwOnError: true)!;
            var arguments = new[] { Activator.CreateInstance(inner, nonPublic: true) };
            var handler = Activator.CreateInstance(outer, BindingFlags.NonPublic | BindingFlags.Instance, null, arguments, null);
            return new SystemTransport((HttpClientHandler)handler!);
        }
    }
}
