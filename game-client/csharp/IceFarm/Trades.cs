using System;
using System.Net.Http;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>Offers between players. Each request takes effect once. <see cref="PlayerState.Trades"/> lists them.</summary>
    public sealed class Trades
    {
        private readonly Api _api;

        internal Trades(Api api) => _api = api;

        /// <summary>Offers another player a trade. The offer stands for a day, unless <paramref name="duration"/> says otherwise.</summary>
        public Task<Trade> OfferAsync(string player, Goods give, Goods want, TimeSpan? duration = null)
        {
            var forMs = (long?)duration?.TotalMilliseconds ?? Value.Null;
            var offer = Value.Sparse(("with", player), ("give", give.ToValue()), ("want", want.ToValue()), ("for_ms", forMs));
            return Post("/v1/trades", offer);
        }

        /// <summary>Accepts an offer: everything in it changes hands, or nothing.</summary>
        public Task<Trade> AcceptAsync(string id) => Post($"/v1/trades/{Api.Segment(id)}/accept", Value.Map());

        /// <summary>Declines an offer, or withdraws the player's own.</summary>
        public Task<Trade> DeclineAsync(string id) => Post($"/v1/trades/{Api.Segment(id)}/decline", Value.Map());

        private Task<Trade> Post(string path, Value body) => _api.Write(HttpMethod.Post, path, body, answer => new Trade(answer));
    }
}
