using System;
using System.Net.Http;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>Makes the three kinds of HTTP request, with the client's current token.</summary>
    internal sealed class Api
    {
        private readonly HttpQueue _queue;
        private readonly Action _checkUse;

        public Api(HttpQueue queue, Action checkUse) => (_queue, _checkUse) = (queue, checkUse);

        public string? Token { get; set; }

        /// <summary>A name as one segment of a path.</summary>
        public static string Segment(string name) =>
            name is "" or "." or ".." ? throw new ArgumentException($"'{name}' cannot be part of a path") : Uri.EscapeDataString(name);

        public Task<T> Read<T>(string path, Func<Value, T> read, string? tolerated = null)
        {
            _checkUse();
            return _queue.Send(new HttpRequest(HttpMethod.Get, path) { Token = Token, Tolerated = tolerated }, read, Attempts.PatienceMs);
        }

        /// <summary>Sends a request that takes effect once for its key.</summary>
        public Task<T> Write<T>(HttpMethod method, string path, Value body, Func<Value, T> read, string? key = null)
        {
            _checkUse();
            return _queue.Send(new HttpRequest(method, path) { Token = Token, Key = key ?? Chance.NewId(), Json = body.ToString() }, read);
        }

        /// <summary>Asks for credentials. It gives up early, since a player waits at the login screen and can try again.</summary>
        public Task<Credentials> Enter(string path, Value body, string? key = null)
        {
            _checkUse();
            var request = new HttpRequest(HttpMethod.Post, path) { Key = key, Json = body.ToString() };
            return _queue.Send(request, answer => new Credentials(answer["player"]["name"].AsString(), answer), Attempts.PatienceMs);
        }
    }
}
