using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;

namespace IceFarm.Tests
{
    /// <summary>Programs for an earlier release of the SDK still compile and run. <c>tests/releases</c> has their files.</summary>
    internal static class ReleaseTests
    {
        private const BindingFlags Declared = BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

        private static readonly int[] Releases = { 4, 5, 6 };

        public static void EveryTypeAndMemberOfEachReleaseStillExists()
        {
            var promised = Releases.SelectMany(level => Repository.Read($"tests/releases/{level}/csharp/surface.txt").TrimEnd().Split('\n'));
            var offered = typeof(GameClient).Assembly.GetExportedTypes().SelectMany(SurfaceOf);

            // Mono qualifies the type of a field.
            Assert.Sequence(promised.Except(offered.Select(line => line.Replace(": System.Int32 ", ": Int32 "))));
        }

        public static void TheProgramOfRelease4RunsUnchanged()
        {
            using var cluster = new Cluster();
            var client = cluster.Client(1);
            Assert.Equal("manny, lichen, hut, Keep out, already_planted", client.Await(Release4.FirstFarm.PlayAsync(client)));
        }

        public static void TheProgramOfRelease5RunsUnchanged()
        {
            using var server = new GameServer();
            using var cluster = new Cluster(server);
            var client = cluster.Client(1);
            Assert.Equal("elks, flint, flint, not-allowed", client.Await(Release5.Guild.PlayAsync(client)));
        }

        public static void TheProgramOfRelease6RunsUnchanged()
        {
            using var cluster = new Cluster();
            var client = cluster.Client(1);
            Assert.Equal("1, manny, hello, 1, not-allowed", client.Await(Release6.Mailbox.PlayAsync(client)));
        }

        private static IEnumerable<string> SurfaceOf(Type type)
        {
            var bases = type.IsEnum ? new[] { type.BaseType } : type.GetInterfaces().Prepend(type.BaseType);
            return bases.Select(other => $"{type} is {other}")
                .Concat(type.GetMembers(Declared).Select(member => $"{type}: {Describe(member)}"));
        }

        /// <summary>Callers depend on the names and defaults of parameters, and on the values of constants.</summary>
        private static string Describe(MemberInfo member) => member switch
        {
            MethodBase method => $"{(method.IsStatic ? "static " : "")}{method}{string.Concat(method.GetParameters().Select(Describe))}",
            FieldInfo { IsLiteral: true } constant => $"{constant} = {constant.GetRawConstantValue()}",
            _ => $"{member}",
        };

        private static string Describe(ParameterInfo parameter) =>
            parameter.IsOptional ? $" {parameter.Name}={parameter.DefaultValue ?? "default"}" : $" {parameter.Name}";
    }
}
