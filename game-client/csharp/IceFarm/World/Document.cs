namespace IceFarm
{
    /// <summary>One version of a game's own JSON about a player, a field or a key.</summary>
    public sealed class Document
    {
        internal Document(string collection, Value value, long version) => (Collection, Value, Version) = (collection, value, version);

        /// <summary>The collection, as the world file names it.</summary>
        public string Collection { get; }

        /// <summary>The content; null if there is no such document.</summary>
        public Value Value { get; }

        /// <summary>Grows with every write, in steps of any size. It is 0 if there is no such document.</summary>
        public long Version { get; }

        /// <summary>Whether there is such a document.</summary>
        public bool Exists => !Value.IsNull;

        internal static Document None(string collection) => new(collection, Value.Null, 0);

        /// <summary>Reads a document from the WebSocket, where its value is JSON text.</summary>
        internal static Document FromText(string collection, Value text, Value version) =>
            text.IsNull ? None(collection) : new Document(collection, Value.Parse(text.AsString()), version.AsLong());

        internal static Document FromAnswer(string collection, Value answer) =>
            answer["value"].IsNull ? None(collection) : new Document(collection, answer["value"], answer["version"].AsLong());
    }
}
