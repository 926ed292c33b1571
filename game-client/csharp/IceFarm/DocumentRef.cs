using System.Net.Http;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>The address of one document. The world file says who may read and write its collection.</summary>
    public sealed class DocumentRef
    {
        private readonly Api _api;
        private readonly string _collection;
        private readonly string _path;

        internal DocumentRef(Api api, string collection, string path)
        {
            _api = api;
            _collection = collection;
            _path = path;
        }

        /// <summary>Reads the latest version. A missing document is no error: see <see cref="Document.Exists"/>.</summary>
        public Task<Document> ReadAsync() => _api.Read($"{_path}?read=strong", Read, tolerated: "no-such-document");

        /// <summary>Replaces the document, exactly once.</summary>
        /// <param name="value">The new content. Null removes the document.</param>
        /// <param name="ifVersion">The version that the document must have, or 0 for none. Any other is <c>stale_version</c>.</param>
        public Task<Document> WriteAsync(Value value, long? ifVersion = null) =>
            _api.Write(HttpMethod.Put, _path, Value.Sparse(("version", ifVersion ?? Value.Null)).With("value", value), Read);

        /// <summary>Removes the document, exactly once.</summary>
        /// <param name="ifVersion">The version that the document must have. Any other is <c>stale_version</c>.</param>
        public Task RemoveAsync(long? ifVersion = null) => WriteAsync(Value.Null, ifVersion);

        private Document Read(Value answer) => Document.FromAnswer(_collection, answer);
    }
}
