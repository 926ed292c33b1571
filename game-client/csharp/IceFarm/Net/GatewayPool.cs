using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    internal sealed class Gateway
    {
        public Gateway(string address) => Address = address;

        /// <summary>Like <c>http://10.0.0.2:8080</c>, without a final slash.</summary>
        public string Address { get; }

        public string? Region { get; set; }

        /// <summary>Whether it is a node in a region that has standalone gateways.</summary>
        public bool IsBackup { get; set; }

        /// <summary>The end of the pause that it has asked for.</summary>
        public long ReadyAtMs { get; set; }

        public Uri SocketAddress(string? area) => new($"ws{Address.Substring("http".Length)}/v1/ws{(area == null ? "" : "?area=")}{area}");
    }

    /// <summary>The gateways that the game has named and those that they have listed, and which of them to try next.</summary>
    internal sealed class GatewayPool
    {
        /// <summary>Two full lists of a gateway.</summary>
        private const int MaxLearned = 32;

        /// <summary>The configured ones, and then the learned ones with the latest last.</summary>
        private readonly List<Gateway> _gateways;
        private readonly int _configured;
        private readonly IClock _clock;

        public GatewayPool(IEnumerable<string> addresses, IClock clock)
        {
            var valid = addresses.Select(address => Normalize(address) ?? throw new ArgumentException($"'{address}' is no HTTP address"));
            _gateways = valid.Distinct().Select(address => new Gateway(address)).ToList();
            _configured = _gateways.Count;
            _clock = clock;
            Preferred = _gateways.FirstOrDefault() ?? throw new ArgumentException("a client needs the address of a gateway");
        }

        /// <summary>The gateway that is tried first: that of the socket, or else the last that has answered.</summary>
        public Gateway Preferred { get; set; }

        /// <summary>The first configured gateway.</summary>
        public Gateway First => _gateways[0];

        public string? OwnRegion { get; private set; }

        /// <summary>The gateway at an address, if that is valid. An unknown one is not added.</summary>
        public Gateway? At(string? address)
        {
            if (address == null || Normalize(address) is not { } valid) return null;
            return _gateways.Find(gateway => gateway.Address == valid) ?? new Gateway(valid);
        }

        /// <summary>Whether a round of attempts is over. Each refusal may list new gateways, so a round has a limit of its own.</summary>
        public bool IsExhausted(HashSet<Gateway> tried) =>
            _gateways.All(gateway => tried.Contains(gateway) || gateway.ReadyAtMs > _clock.NowMs) || tried.Count > _configured + MaxLearned;

        /// <summary>A random one of the nearest gateways that have not been tried. If all are pausing, the first to be ready.</summary>
        public Gateway Choose(HashSet<Gateway> tried)
        {
            var now = _clock.NowMs;
            return _gateways
                .OrderBy(gateway => Math.Max(gateway.ReadyAtMs, now))
                .ThenBy(tried.Contains)
                .ThenBy(Distance)
                .ThenBy(_ => Chance.Below(int.MaxValue))
                .First();
        }

        /// <summary>The first welcome sets the client's own region.</summary>
        public void OnWelcome(Gateway gateway, string region)
        {
            OwnRegion ??= region;
            gateway.Region = region;
            Preferred = gateway;
            if (!_gateways.Exists(known => known.Address == gateway.Address)) Add(gateway);
        }

        /// <summary>Adds the <c>nodes</c> of a <c>welcome</c> or a <c>bye</c>.</summary>
        public void Learn(Value nodes)
        {
            // A newcomer who is turned away should stay near too, and a list begins with the sender's region.
            OwnRegion ??= nodes[0]["region"].AsStringOrNull();

            foreach (var node in nodes.Items.Take(MaxLearned).Reverse())
            {
                if (Normalize(node["http"].AsString()) is not { } address) continue;

                var known = _gateways.FindIndex(gateway => gateway.Address == address);
                var listed = known < 0 ? new Gateway(address) : _gateways[known];
                listed.Region = node["region"].AsString();
                listed.IsBackup = node["backup"] == true;

                if (known >= _configured) _gateways.RemoveAt(known);
                if (!_gateways.Contains(listed)) Add(listed);
            }
        }

        private void Add(Gateway gateway)
        {
            _gateways.Add(gateway);
            if (_gateways.Count > _configured + MaxLearned) _gateways.RemoveAt(_configured);
        }

        private static string? Normalize(string address) =>
            Uri.TryCreate(address.Contains("://") ? address : $"http://{address}", UriKind.Absolute, out var uri)
            && uri.Scheme is "http" or "https"
                ? uri.GetLeftPart(UriPartial.Path).TrimEnd('/')
                : null;

        private int Distance(Gateway gateway) =>
            gateway.Region == null ? 2 : gateway.Region != OwnRegion ? 3 : gateway.IsBackup ? 1 : 0;
    }
}
