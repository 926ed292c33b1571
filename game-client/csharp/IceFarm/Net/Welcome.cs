using System.Linq;

namespace IceFarm
{
    /// <summary>What a gateway's welcome says about the world and the player.</summary>
    internal sealed class Welcome
    {
        public Welcome(Value message, Welcome? previous)
        {
            Cluster = message["cluster"].AsString();
            Player = message["player"].AsStringOrNull();
            SupportsShared = message["features"].Items.Any(feature => feature == "shared");
            SupportsChannels = message["features"].Items.Any(feature => feature == "channels");
            SupportsRequests = message["features"].Items.Any(feature => feature == "requests");

            // Fields that are kept over a reconnect refer to the same rule book.
            var sameWorld = previous?.Cluster == Cluster ? previous : null;
            Terrain = sameWorld?.Terrain ?? new TerrainMap(message["seed"].AsULong());
            Rules = sameWorld?.Rules ?? new RuleBook();
        }

        /// <summary>If it changes, what the client holds is of another world, or from before a recovery.</summary>
        public string Cluster { get; }

        public string? Player { get; }

        public bool SupportsShared { get; }

        public bool SupportsChannels { get; }

        public bool SupportsRequests { get; }

        public TerrainMap Terrain { get; }

        public RuleBook Rules { get; }
    }
}
