using System;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>An OpenID Connect provider that publishes its key, and signs ID tokens for anybody.</summary>
    internal sealed class IdentityProvider : IDisposable
    {
        public const string Name = "Glacier";

        private readonly RSA _key = RSA.Create(2048);
        private readonly WebServer _server;

        public IdentityProvider()
        {
            var key = _key.ExportParameters(includePrivateParameters: false);
            var jwk = Value.Map(("kty", "RSA"), ("kid", "1"), ("n", Encode(key.Modulus!)), ("e", Encode(key.Exponent!)));
            _server = new WebServer(context => Task.Run(() => WebServer.Answer(context, 200, Value.Map(("keys", Value.List(jwk))))));
        }

        /// <summary>Its table in <c>live.toml</c>.</summary>
        public string Settings => $@"
            [[accounts.providers]]
            name = '{Name}'
            issuer = '{_server.Address}'
            client_id = 'farmland'
            jwks_uri = '{_server.Address}/keys'
        ";

        public string IdToken(string subject)
        {
            var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
            var claims = Value.Map(("iss", _server.Address), ("aud", "farmland"), ("sub", subject), ("iat", now), ("exp", now + 300));
            var signed = $"{Encode(Value.Map(("alg", "RS256"), ("kid", "1")))}.{Encode(claims)}";
            return $"{signed}.{Encode(_key.SignData(Encoding.UTF8.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1))}";
        }

        public void Dispose()
        {
            _server.Dispose();
            _key.Dispose();
        }

        private static string Encode(Value json) => Encode(Encoding.UTF8.GetBytes(json.ToString()));

        private static string Encode(byte[] bytes) => Convert.ToBase64String(bytes).TrimEnd('=').Replace('+', '-').Replace('/', '_');
    }
}
