using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>The current rules of one world. Fields look their names up late, so a frame may precede the rules that it needs.</summary>
    internal sealed class RuleBook
    {
        private static readonly string[] Lists = { "characters", "crops", "buildings" };

        private Dictionary<string, string[]> _names = new();

        public Value Content { get; private set; }

        public void Replace(Value content)
        {
            _names = Lists.ToDictionary(list => list, list => content[list].Items.Select(entry => entry["name"].AsString()).ToArray());
            Content = content;
        }

        /// <summary>The name of an entry of a list. An answer gives the name itself, and a frame the entry's position.</summary>
        public string NameOf(string list, Value entry)
        {
            if (entry.Kind == ValueKind.Text) return entry.AsString();

            return entry.IsUnsigned && _names.TryGetValue(list, out var names) && entry.AsULong() < (ulong)names.Length
                ? names[entry.AsULong()]
                : $"#{entry}";
        }
    }
}
