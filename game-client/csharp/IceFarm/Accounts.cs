using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>What a player needs to come back. Both the token and the code are secrets.</summary>
    public sealed class Credentials
    {
        internal Credentials(string player, Value answer)
        {
            Player = player;
            Token = answer["token"].AsString();
            RecoveryCode = answer["recovery_code"].AsStringOrNull();
        }

        /// <summary>The player's name, as everybody sees it. It may have got a tag, as in <c>Anna.4821</c>.</summary>
        public string Player { get; }

        /// <summary>For <see cref="GameClient.ConnectAsync"/>. Store it on the device.</summary>
        public string Token { get; }

        /// <summary>For <see cref="Accounts.RecoverAsync"/> on another device. A token that expires comes without one.</summary>
        public string? RecoveryCode { get; }
    }

    /// <summary>The ways to get a player's token. None needs a connection.</summary>
    public sealed class Accounts
    {
        private readonly Api _api;
        private (string Name, string Key)? _registration;

        internal Accounts(Api api) => _api = api;

        /// <summary>
        /// Creates a player, or fails with <c>name_taken</c>. If the outcome is unknown, repeat it with the same name. After eight minutes
        /// that fails once with <c>key-expired</c>, and the next call is a new registration.
        /// </summary>
        public Task<Credentials> RegisterAsync(string name)
        {
            // Only the same key gets the token of a registration whose answer was lost.
            if (_registration?.Name != name) _registration = (name, Chance.NewId());
            var entered = _api.Enter("/v1/players", Value.Map(("name", name)), _registration?.Key);

            // An expired key fails at once.
            if (entered.Exception?.InnerException is GameException { Reason: "key-expired" }) _registration = null;
            return entered;
        }

        /// <summary>Gets another token for an existing player.</summary>
        public Task<Credentials> RecoverAsync(string name, string recoveryCode) =>
            _api.Enter("/v1/players", Value.Map(("name", name), ("recovery_code", recoveryCode)));

        /// <summary>
        /// Logs in with an OpenID Connect ID token. The first login of an identity needs <paramref name="name"/> or
        /// <paramref name="link"/>, and fails with <c>not-linked</c> otherwise.
        /// </summary>
        /// <param name="provider">The provider's name in the gateway's <c>live.toml</c>.</param>
        /// <param name="idToken">The token that the game has from that provider.</param>
        /// <param name="name">The name for a new player.</param>
        /// <param name="link">The token of an existing player, who gets this login.</param>
        /// <param name="nonce">The nonce that the ID token must have, if the game has asked for one.</param>
        public Task<Credentials> LogInAsync(string provider, string idToken, string? name = null, string? link = null, string? nonce = null)
        {
            var login = Value.Sparse(("provider", provider), ("id_token", idToken), ("name", name), ("link", link), ("nonce", nonce));
            return _api.Enter("/v1/logins", login);
        }
    }
}
