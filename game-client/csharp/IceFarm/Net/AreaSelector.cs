using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>Decides which area a socket names, and where a connection moves so that neighbours share a gateway.</summary>
    internal sealed class AreaSelector
    {
        private const int ChunksAcross = 4;

        /// <summary>How often in a row a client follows <c>better</c>.</summary>
        private const int MaxHops = 2;

        /// <summary>The gateways whose <c>better</c> the client has followed in a row, by name.</summary>
        private readonly List<Value> _left = new();

        /// <summary>The first configured address. A route's gateway holds only for the address that has led to it.</summary>
        private readonly string _first;
        private Value _welcome;
        private string? _learned;
        private string? _gateway;

        /// <summary>The area that the welcomed socket has named.</summary>
        private string? _named;

        /// <summary>Whether the area was checked against the player's land. It then stays, wherever the player claims.</summary>
        private bool _isChecked;

        /// <summary>Whether the first address failed before the first welcome, which may thus have come from a far region.</summary>
        private bool _isDetour;

        public AreaSelector(string first) => _first = first;

        public event Action<string>? RouteChanged;

        public bool IsEnabled { get; set; } = true;

        public Place? Home { get; set; }

        public string? Area
        {
            get
            {
                if (!IsEnabled) return null;
                return Home is { } home ? AreaOf(home.X / Block.Side, home.Y / Block.Side) : _learned;
            }
        }

        /// <summary>The area, and perhaps a gateway and the first address, with spaces between. A malformed text counts as none.</summary>
        public string? Route
        {
            get => _gateway == null ? _learned : $"{_learned} {_gateway} {_first}";
            set
            {
                var words = (value ?? "").Split(' ');
                var numbers = words[0].Split('.');
                var isValid = numbers.Length == 2 && numbers.All(number => ushort.TryParse(number, out _));

                _learned = isValid ? words[0] : null;
                _gateway = isValid && words.ElementAtOrDefault(2) == _first ? words[1] : null;
            }
        }

        /// <summary>The gateway of an earlier run, until any has welcomed the client.</summary>
        public string? Remembered => _welcome.IsNull && Area == _learned ? _gateway : null;

        private bool IsOffered => _welcome["features"].Items.Any(feature => feature == "areas");

        /// <summary>A socket that has named an area, or none, is now in use. Unless it is a move, a new sequence of moves begins.</summary>
        public void OnWelcome(Value welcome, string? named, bool isMove)
        {
            if (welcome["player"] != _welcome["player"] || welcome["cluster"] != _welcome["cluster"]) _isChecked = false;

            if (isMove && named == _named) _left.Add(_welcome["node"]);
            else _left.Clear();

            _welcome = welcome;
            _named = named;
        }

        public void OnFailOver() => _isDetour |= _welcome.IsNull;

        /// <summary>Makes the current gateway the next target.</summary>
        public void ForgetNamed() => _named = null;

        /// <summary>Takes in the player's land, and returns whether the area has changed.</summary>
        public bool Learn(Value me)
        {
            if (!IsEnabled || Home != null || _isChecked || !me["chunks"].Items.Any()) return false;
            _isChecked = true;

            // A remembered area may be another player's, or one that the player has left.
            var areas = me["chunks"].Items.Select(chunk => AreaOf(chunk[0].AsInt(), chunk[1].AsInt())).ToList();
            if (_learned != null && areas.Contains(_learned)) return false;

            var counts = me["chunk_fields"].Items.Take(areas.Count).Select(count => count.AsLong()).DefaultIfEmpty().ToList();
            _learned = areas[counts.IndexOf(counts.Max())];
            return true;
        }

        /// <summary>Where a connection should open a second socket, if anywhere.</summary>
        public Gateway? Target(Gateway current, GatewayPool pool)
        {
            if (Area == null || !IsOffered) return null;
            if (_named != Area) return current;

            // Gateways whose lists differ may each name the other.
            var better = _welcome["better"];
            if (_left.Count >= MaxHops || _left.Contains(better["node"])) return null;

            var target = pool.At(better["http"].AsStringOrNull());
            return current.Address == target?.Address ? null : target;
        }

        /// <summary>Whether a move may end with this message. An address may have passed to another cluster.</summary>
        public bool Accepts(Value message) => message["type"] == "welcome" && message["cluster"] == _welcome["cluster"];

        /// <summary>Hands the route to the game. A gateway outside the client's region is only a stopgap, and is left out.</summary>
        public void Report(Gateway gateway, string? region)
        {
            if (Area == null || _welcome["player"].IsNull) return;

            _learned = Area;
            _gateway = IsOffered && !_isDetour && gateway.Region == region ? gateway.Address : null;
            RouteChanged?.Invoke(Route!);
        }

        private static string AreaOf(int chunkX, int chunkY) => $"{chunkX / ChunksAcross}.{chunkY / ChunksAcross}";
    }
}
