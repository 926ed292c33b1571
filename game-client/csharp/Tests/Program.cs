using System;
using System.Diagnostics;
using System.Linq;
using System.Net;
using System.Reflection;

namespace IceFarm.Tests
{
    /// <summary>Runs the public methods of the classes called <c>...Tests</c>. Arguments choose tests by parts of their names.</summary>
    internal static class Program
    {
        private static int Main(string[] filters)
        {
            // Everything is on loopback, whatever proxy the environment names.
#if NET
            System.Net.Http.HttpClient.DefaultProxy = new WebProxy();
#else
            WebRequest.DefaultWebProxy = new WebProxy();
#endif

            var tests = (
                from type in typeof(Program).Assembly.GetTypes()
                where type.Name.EndsWith("Tests", StringComparison.Ordinal)
                orderby type == typeof(ClusterTests), type.Name
                from method in type.GetMethods(BindingFlags.Public | BindingFlags.Static)
                let name = $"{type.Name}.{method.Name}"
                where filters.Length == 0 || filters.Any(name.Contains)
                select (Name: name, Run: (Action)method.CreateDelegate(typeof(Action)))).ToList();

            var passed = tests.Count(test => Passes(test.Name, test.Run));
            Console.WriteLine($"{passed} passed, {tests.Count - passed} failed");

            // A filter may choose only tests that Mono does not have.
            var mayBeEmpty = filters.Length > 0 && Type.GetType("Mono.Runtime") != null;
            return (passed > 0 || mayBeEmpty) && passed == tests.Count ? 0 : 1;
        }

        private static bool Passes(string name, Action test)
        {
            var watch = Stopwatch.StartNew();
            try
            {
                test();
                Console.WriteLine($"ok     {name} ({watch.ElapsedMilliseconds} ms)");
                return true;
            }
            catch (Exception error)
            {
                Console.WriteLine($"FAILED {name}\n{error}");
                return false;
            }
        }
    }
}
