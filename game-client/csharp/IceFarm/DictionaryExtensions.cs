using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    internal static class DictionaryExtensions
    {
        /// <summary>Removes the keys that match, and returns them.</summary>
        public static List<TKey> RemoveWhere<TKey, TValue>(this Dictionary<TKey, TValue> map, Func<TKey, bool> matches)
        {
            var keys = map.Keys.Where(matches).ToList();
            foreach (var key in keys) map.Remove(key);
            return keys;
        }

        public static TValue GetOrAdd<TKey, TValue>(this Dictionary<TKey, TValue> map, TKey key, Func<TValue> create) =>
            map.TryGetValue(key, out var known) ? known : map[key] = create();
    }
}
