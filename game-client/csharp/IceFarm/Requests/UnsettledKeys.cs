using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>When each key without an outcome was first used, so that a game's own repeat does not get a new window.</summary>
    internal sealed class UnsettledKeys
    {
        /// <summary>The oldest go first.</summary>
        private const int Capacity = 1_024;

        private readonly Dictionary<string, long> _firstUseMs = new();

        public long? FirstUseMs(HttpRequest request) => _firstUseMs.TryGetValue(IdOf(request), out var ms) ? ms : null;

        public void Add(HttpRequest request, long nowMs)
        {
            if (request.Key == null || !_firstUseMs.TryAdd(IdOf(request), nowMs)) return;
            if (_firstUseMs.Count > Capacity) _firstUseMs.Remove(_firstUseMs.OrderBy(use => use.Value).First().Key);
        }

        public void Remove(HttpRequest request) => _firstUseMs.Remove(IdOf(request));

        private static string IdOf(HttpRequest request) => $"{request.Path} {request.Key}";
    }
}
