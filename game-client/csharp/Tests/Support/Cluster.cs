using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>Three real nodes on loopback, founded for one test and deleted after it.</summary>
    internal sealed class Cluster : IDisposable
    {
        public const ulong StartingAcorns = 1_000;

        private readonly string _folder = Path.Combine(Path.GetTempPath(), $"icefarm-csharp-{Chance.NewId()}");
        private readonly List<string> _gateways = new();
        private readonly List<GameClient> _clients = new();
        private readonly Dictionary<string, string> _tokens = new();
        private readonly Process _up;

        public Cluster(GameServer? server = null)
        {
            var world = Repository.Read("maps/worlds/ice-age.toml");
            world = Regex.Replace(world, @"(?m)^starting_acorns = \d+", $"starting_acorns = {StartingAcorns}");
            Directory.CreateDirectory(_folder);
            File.WriteAllText(Path.Combine(_folder, "world.toml"), server == null ? world : world + GameServer.World);

            var gameServer = server == null ? "" : $"--game-server {server.Address}";
            _up = Start(Repository.Server, $"up --data data --world world.toml --shards 8 --http 127.0.0.1:0 {gameServer}");
            try
            {
                Assert.That(ReadGateways().Wait(TimeSpan.FromMinutes(2)), "the cluster gets ready in time");
            }
            catch
            {
                Dispose();
                throw;
            }
        }

        /// <summary>The gateway of n1, n2 or n3.</summary>
        public string this[int node] => _gateways[node - 1];

        /// <summary>A client that knows only one node.</summary>
        public GameClient Client(int node, ITransport? transport = null)
        {
            var gateways = new[] { this[node] };
            _clients.Add(transport == null ? new GameClient(gateways) : new GameClient(gateways, transport, new SystemClock()));
            return _clients[^1];
        }

        /// <summary>A connected client whose own state has arrived. The player is registered at the first mention.</summary>
        /// <remarks>Those at node 1 use the options that save messages, so that the tests cover both ways.</remarks>
        public GameClient Player(string name, int node, ITransport? transport = null)
        {
            // A node lists the others a moment after it is ready.
            Frames.Until("the node lists the other gateways", () => ListedBy(node) == 2);

            // A test with a transport of its own intercepts HTTP.
            var client = Client(node, transport);
            client.WatchesScreen = client.TunnelsRequests = node == 1 && transport == null;
            client.Await(client.ConnectAsync(_tokens.GetOrAdd(name, () => client.Await(client.Accounts.RegisterAsync(name)).Token)));
            Frames.Until("the player's state arrives", () => client.Me != null, client);
            return client;
        }

        /// <summary>Sends a node SIGKILL.</summary>
        public void Kill(int node)
        {
            using var process = Process.GetProcessById(PidOf(node));
            process.Kill();
        }

        public void Configure(int node, string live)
        {
            File.WriteAllText(Path.Combine(_folder, $"data/n{node}/live.toml"), live);
            Run("sh", $"-c \"kill -HUP {PidOf(node)}\"");
        }

        public void Admin(string words) => Run(Repository.Server, $"admin {words} --cluster data/client.toml");

        /// <summary>The token of a service that may do these verbs.</summary>
        public string Service(string may) =>
            Run(Repository.Server, $"cluster token --service studio --may {may} --cluster data/client.toml").Trim();

        public void Dispose()
        {
            _clients.ForEach(client => client.Dispose());

            if (!_up.HasExited) Run("sh", $"-c \"kill {_up.Id}\"");
            _up.WaitForExit();
            _up.Dispose();
            Directory.Delete(_folder, recursive: true);
        }

        private async Task ReadGateways()
        {
            while (await _up.StandardOutput.ReadLineAsync() is var line && line != "ready")
            {
                Assert.That(line != null, "the cluster gets ready");
                var node = Regex.Match(line!, @"^n\d+\s+\d+\s+\S+\s+(127\.0\.0\.1:\d+)");
                if (node.Success) _gateways.Add($"http://{node.Groups[1]}");
            }
        }

        private int ListedBy(int node)
        {
            using var socket = new SystemSocket(new Gateway(this[node]).SocketAddress(area: null));
            socket.Send(MessagePackWriter.Write(Value.Map(("type", "hello"), ("protocol", 1), ("client", Chance.NewId()))));

            byte[]? welcome = null;
            Frames.Until("the node answers a hello", () => socket.TryReceive(out welcome));
            return MessagePackReader.Read(welcome!)["nodes"].Items.Count;
        }

        private int PidOf(int node) =>
            int.Parse(File.ReadAllText(Path.Combine(_folder, $"data/n{node}/pid")), CultureInfo.InvariantCulture);

        private string Run(string program, string arguments)
        {
            using var process = Start(program, arguments);
            var output = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            Assert.Equal(0, process.ExitCode, $"as the status of {arguments}: {output}");
            return output;
        }

        private Process Start(string program, string arguments) => Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _folder,
            UseShellExecute = false,
            RedirectStandardOutput = true,
            Environment = { ["ICEFARM_GAME_SECRET"] = $"whsec_{Convert.ToBase64String(Encoding.ASCII.GetBytes(Chance.NewId()))}" },
        })!;
    }
}
