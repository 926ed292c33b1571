using System.Net.Http;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>The address of one channel. The world file says who may read it and post in it.</summary>
    public sealed class ChannelRef
    {
        private readonly Api _api;
        private readonly Listener _listener;
        private readonly Value _address;
        private readonly string _path;

        internal ChannelRef(Api api, Listener listener, Value address, string path)
        {
            _api = api;
            _listener = listener;
            _address = address;
            _path = path;
        }

        /// <summary>The same channel for a studio's server, which need not connect. Never ship such a token in a game.</summary>
        /// <param name="token">A service's token. Every method but <see cref="Follow"/> uses it in place of the player's.</param>
        public ChannelRef AsService(string token) => new(_api.With(token), _listener, _address, _path);

        /// <summary>Reads the lines that the channel keeps.</summary>
        /// <param name="after">The <see cref="ChannelUpdate.Next"/> of an earlier read, to get only what has changed since.</param>
        public Task<ChannelUpdate> ReadAsync(long after = 0) =>
            _api.Read($"{_path}?read=strong&after={after}", answer => new ChannelUpdate(answer, valuesAreText: false));

        /// <summary>Appends a line, exactly once, and returns its number.</summary>
        /// <param name="value">Any JSON but null, within the channel's <c>max_bytes</c>.</param>
        /// <param name="key">The <c>Idempotency-Key</c>, as for <see cref="GameClient.CallAsync"/>.</param>
        public Task<long> PostAsync(Value value, string? key = null) =>
            _api.Write(HttpMethod.Post, _path, Value.Map(("value", value)), NumberIn, key);

        /// <summary>Reports a line to support, as a player.</summary>
        public Task ReportAsync(long number) => _api.Write(HttpMethod.Post, $"{_path}/lines/{number}/report", Value.Map(), NumberIn);

        /// <summary>Removes a line, as a service that may <c>ban</c>. The reason goes into the audit log.</summary>
        public Task RemoveAsync(long number, string reason) =>
            _api.Write(HttpMethod.Post, $"{_path}/lines/{number}/remove", Value.Map(("reason", reason)), NumberIn, needsHttp: true);

        /// <summary>Follows the channel over reconnects, until the result is disposed.</summary>
        /// <exception cref="System.InvalidOperationException">The client follows 16 channels already.</exception>
        public FollowedChannel Follow() => _listener.Add(_address);

        private static long NumberIn(Value answer) => answer["number"].AsLong();
    }
}
