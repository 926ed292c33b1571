using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>Follows up to 16 documents under keys, such as a guild's chest, over reconnects.</summary>
    public sealed class SharedDocuments
    {
        /// <summary>Each <c>follow</c> replaces the last, so one id serves all.</summary>
        internal const uint FollowId = Viewport.LookId + 1;

        private const int MaxFollowed = 16;
        private const long RetryMs = 1_000;
        private static readonly Problem Unsupported = new("unsupported", "The gateway does not support shared documents: upgrade its node");

        private readonly List<Entry> _entries = new();
        private readonly Connection _connection;
        private readonly GameThread _thread;
        private readonly IClock _clock;
        private readonly Action _checkUse;
        private Welcome? _welcome;
        private bool _mustSend;
        private long _sendAt;

        /// <summary>Whether the gateway may still follow a document that was forgotten here.</summary>
        private bool _mustPrune;

        internal SharedDocuments(Connection connection, GameThread thread, IClock clock, Action checkUse)
        {
            _connection = connection;
            _thread = thread;
            _clock = clock;
            _checkUse = checkUse;
        }

        /// <summary>The document under this key has arrived or changed. One that the player may not read does not exist.</summary>
        public event Action<string, Document>? Changed;

        /// <summary>This collection and key cannot be followed. They are asked for again after a reconnect, or another <see cref="Follow"/>.</summary>
        public event Action<string, string, GameException>? Refused;

        /// <summary>On this connection. A gateway confirms a document only by pushing it.</summary>
        private enum State
        {
            Wanted,
            Confirmed,
            Refused,
        }

        /// <summary>Begins to follow a document, which need not exist.</summary>
        /// <exception cref="ArgumentException">The key is invalid.</exception>
        /// <exception cref="InvalidOperationException">The client follows 16 other documents.</exception>
        public void Follow(string collection, string key)
        {
            _checkUse();
            DocumentKey.Check(key);
            var known = Find(collection, key);
            if (known != null && known.State != State.Refused) return;

            if (known != null) known.State = State.Wanted;
            else if (_entries.Count < MaxFollowed) _entries.Add(new Entry(collection, key));
            else throw new InvalidOperationException($"a client follows at most {MaxFollowed} shared documents");
            _mustSend = true;
        }

        /// <summary>Stops following a document, and forgets it.</summary>
        public void Unfollow(string collection, string key)
        {
            _thread.Check();
            if (Find(collection, key) is not { } entry) return;

            _entries.Remove(entry);
            _mustPrune = true;
            _mustSend = true;
        }

        /// <summary>A followed document; null until it has arrived.</summary>
        public Document? At(string collection, string key) => Find(collection, key)?.Document;

        internal void Tick()
        {
            if (!_mustSend || !_connection.IsOpen || _welcome == null || _clock.NowMs < _sendAt) return;
            _mustSend = false;

            // A gateway refuses the whole list, so one mistake would keep the other documents out.
            foreach (var entry in In(State.Wanted))
            {
                if (Obstacle(entry, _welcome) is { } problem) Fail(entry, problem);
            }

            if (!_welcome.SupportsShared) return;

            // A gateway pushes only what is new to it. So it must drop a forgotten document before that is followed again.
            if (_mustPrune) Send(In(State.Confirmed));
            if (In(State.Wanted).Count > 0) Send(_entries.Where(entry => entry.State != State.Refused));
            _mustPrune = false;
        }

        internal void OnWelcome(Welcome welcome)
        {
            // Another world has other versions, and another player other rights.
            var isOtherReader = _welcome?.Cluster != welcome.Cluster || _welcome.Player != welcome.Player;
            foreach (var entry in _entries)
            {
                entry.State = State.Wanted;
                if (!isOtherReader) continue;

                entry.Newest = 0;
                if (entry.Document != null) Learn(entry, Document.None(entry.Collection));
            }

            _welcome = welcome;
            _mustPrune = false;
            _mustSend = true;
            _sendAt = 0;
        }

        internal void OnDocument(Value message)
        {
            if (Find(message["collection"].AsString(), message["key"].AsString()) is not { } entry) return;

            entry.State = State.Confirmed;
            Learn(entry, Document.FromText(entry.Collection, message["value"], message["version"]));
        }

        internal void OnProblem(Problem problem)
        {
            _mustPrune = true;
            if (problem.IsTransient)
            {
                _mustSend = true;
                _sendAt = _clock.NowMs + (problem.RetryAfterMs ?? RetryMs);
            }
            else
            {
                foreach (var entry in In(State.Wanted)) Fail(entry, problem);
            }
        }

        private static Problem? Obstacle(Entry entry, Welcome welcome)
        {
            if (!welcome.SupportsShared) return Unsupported;

            var isKnown = welcome.Rules.Content["collections"].Items.Any(known => known["name"] == entry.Collection && known["on"] == "key");
            return isKnown ? null : new Problem("unknown-entry", $"This world has no collection '{entry.Collection}' on keys");
        }

        private void Learn(Entry entry, Document document)
        {
            if (document.Version == entry.Document?.Version || (document.Exists && document.Version < entry.Newest)) return;

            entry.Newest = Math.Max(entry.Newest, document.Version);
            entry.Document = document;
            _thread.Post(() => Changed?.Invoke(entry.Key, document));
        }

        private void Fail(Entry entry, Problem problem)
        {
            entry.State = State.Refused;
            _thread.Post(() => Refused?.Invoke(entry.Collection, entry.Key, new GameException(problem)));
        }

        private void Send(IEnumerable<Entry> entries)
        {
            var documents = Value.List(entries.Select(entry => Value.List(entry.Collection, entry.Key)));
            _connection.Send(Value.Map(("type", "follow"), ("id", FollowId), ("documents", documents)));
        }

        private Entry? Find(string collection, string key) => _entries.Find(entry => entry.Collection == collection && entry.Key == key);

        private List<Entry> In(State state) => _entries.FindAll(entry => entry.State == state);

        private sealed class Entry
        {
            public Entry(string collection, string key)
            {
                Collection = collection;
                Key = key;
            }

            public string Collection { get; }

            public string Key { get; }

            public State State { get; set; }

            public Document? Document { get; set; }

            /// <summary>The highest version seen. The next gateway may read from a replica that lags.</summary>
            public long Newest { get; set; }
        }
    }
}
