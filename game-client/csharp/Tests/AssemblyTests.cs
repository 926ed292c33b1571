using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace IceFarm.Tests
{
    /// <summary>What an engine needs of the library: IL2CPP and iOS cannot generate code, and strip what only reflection reaches.</summary>
    internal static class AssemblyTests
    {
        /// <summary>The compiler's own attributes are in <c>System.Reflection</c> or name a <c>Type</c>, but they call nothing.</summary>
        private static readonly Regex Dynamic = new(
            @"^(System\.Reflection\.(?!\w+Attribute\b)|System\.(Type|Activator|AppDomain)\.|System\.Linq\.Expressions|System\.Dynamic" +
            @"|Microsoft\.CSharp|System\.Runtime\.CompilerServices\.CallSite|System\.Text\.RegularExpressions|.*\.Serialization\.)");

        public static void TheLibraryNeedsOnlyNetStandard21()
        {
            var references = typeof(GameClient).Assembly.GetReferencedAssemblies();
            Assert.Sequence(references.Select(reference => $"{reference.Name} {reference.Version}"), "netstandard 2.1.0.0");
        }

        public static void TheLibraryNeitherReflectsNorGeneratesCode()
        {
            Assert.That(NamesUsedBy(typeof(Program).Assembly).Any(Dynamic.IsMatch), "the check finds the test runner's reflection");
            Assert.Sequence(NamesUsedBy(typeof(GameClient).Assembly).Where(name => Dynamic.IsMatch(name)));
        }

        /// <summary>The types and members of other assemblies that this one refers to.</summary>
        private static List<string> NamesUsedBy(Assembly assembly)
        {
            using var file = new PEReader(File.OpenRead(assembly.Location));
            var metadata = file.GetMetadataReader();
            string NameOf(TypeReferenceHandle handle)
            {
                var type = metadata.GetTypeReference(handle);
                return $"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}";
            }

            var members =
                from member in metadata.MemberReferences.Select(metadata.GetMemberReference)
                where member.Parent.Kind == HandleKind.TypeReference
                select $"{NameOf((TypeReferenceHandle)member.Parent)}.{metadata.GetString(member.Name)}";
            return metadata.TypeReferences.Select(NameOf).Concat(members).ToList();
        }
    }
}
