using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>The watched land, as far as it has arrived. It stays readable while the client reconnects.</summary>
    public sealed class Land
    {
        private static readonly IReadOnlyList<long> NoFields = Array.AsReadOnly(new long[Banner.Count]);

        private readonly GameThread _thread;
        private readonly Dictionary<Block, Chunk> _chunks = new();
        private readonly Dictionary<Block, Dictionary<Place, long[]>> _tiles = new();

        /// <summary>A removed document keeps its version here, so that a replica that lags cannot bring it back.</summary>
        private readonly Dictionary<Block, Dictionary<(Place, string), (long Version, Document Document)>> _documents = new();

        internal Land(GameThread thread) => _thread = thread;

        /// <summary>A block has arrived or was replaced, or counts in a zoomed-out block have changed: draw all of it.</summary>
        public event Action<Block>? BlockChanged;

        /// <summary>A block was forgotten with its documents, because it has left the view or another world has begun.</summary>
        public event Action<Block>? BlockDropped;

        /// <summary>A field has changed in a chunk that had arrived.</summary>
        public event Action<Field>? FieldChanged;

        /// <summary>A public document of a watched field has arrived, has changed, or was removed.</summary>
        public event Action<Place, Document>? DocumentChanged;

        /// <summary>A field; null if it never had an owner, or its chunk has not arrived.</summary>
        public Field? this[Place place] => _chunks.GetValueOrDefault(place.Chunk)?.Fields.GetValueOrDefault(place);

        /// <summary>Whether a block has arrived.</summary>
        public bool Has(Block block) => _chunks.ContainsKey(block) || _tiles.ContainsKey(block);

        /// <summary>The fields of a chunk that have or once had an owner.</summary>
        public IReadOnlyList<Field> FieldsIn(Block chunk) =>
            _chunks.GetValueOrDefault(chunk)?.Fields.Values.ToArray() ?? Array.Empty<Field>();

        /// <summary>The document of a watched field in a public collection.</summary>
        public Document DocumentAt(Place place, string collection) =>
            _documents.GetValueOrDefault(place.Chunk)?.GetValueOrDefault((place, collection)).Document ?? Document.None(collection);

        /// <summary>For a cell of level 1 to 7: how many of its fields belong to the players of each <see cref="Banner"/>.</summary>
        public IReadOnlyList<long> BannersAt(int level, int x, int y) =>
            _tiles.GetValueOrDefault(new Block(level, x / Block.Side, y / Block.Side))?.GetValueOrDefault(new Place(x, y)) ?? NoFields;

        /// <summary>The <c>have</c> of a <c>look</c>.</summary>
        internal Value Have(Func<Block, bool> isWanted) => Value.List(
            from chunk in _chunks
            where isWanted(chunk.Key)
            select Value.List(chunk.Key.X, chunk.Key.Y, chunk.Value.CompleteTo.Shard, chunk.Value.CompleteTo.Slot));

        internal void ApplyLand(Block block, Value frame, RuleBook rules)
        {
            // The whole frame is read first, so that a malformed one changes nothing.
            var isWhole = frame[3].AsBool();
            var position = LogPosition.OfFrame(frame[4]);
            var fields = frame[6].Items.Select(row => Field.FromRow(block, row, frame[5], rules)).ToList();
            if (!isWhole && !Has(block)) return;

            var news = _chunks.GetOrAdd(block, () => new Chunk()).Apply(fields, position, isWhole);
            if (isWhole) _thread.Post(() => BlockChanged?.Invoke(block));
            else news.ForEach(Announce);
        }

        internal void ApplyTiles(Block block, Value frame)
        {
            var isWhole = frame[4].AsBool();
            var rows = frame[6].Items.Select(row => (Cell: block.CellAt(row[0]), Counts: ReadCounts(row))).ToList();
            if (!isWhole && !Has(block)) return;

            if (isWhole) _tiles[block] = new();
            foreach (var (cell, counts) in rows) _tiles[block][cell] = counts;
            _thread.Post(() => BlockChanged?.Invoke(block));
        }

        internal void ApplyDocuments(Block block, Value frame)
        {
            var known = _documents.GetOrAdd(block, () => new());
            foreach (var row in frame[3].Items)
            {
                var (place, collection, version) = (block.CellAt(row[0]), row[1].AsString(), row[2].AsLong());
                var before = known.GetValueOrDefault((place, collection));
                if (version <= before.Version) continue;

                var document = Document.FromText(collection, row[3], version);
                known[(place, collection)] = (version, document);
                if (document.Exists || before.Document?.Exists == true) _thread.Post(() => DocumentChanged?.Invoke(place, document));
            }
        }

        /// <summary>Takes in the field of an answer, so that the land shows a command as soon as its task ends.</summary>
        internal void Learn(Field field, LogPosition position)
        {
            if (_chunks.TryGetValue(field.Place.Chunk, out var chunk) && chunk.Learn(field, position)) Announce(field);
        }

        internal void Drop(Func<Block, bool> matches)
        {
            var dropped = _chunks.RemoveWhere(matches).Union(_tiles.RemoveWhere(matches)).Union(_documents.RemoveWhere(matches));
            foreach (var block in dropped) _thread.Post(() => BlockDropped?.Invoke(block));
        }

        private static long[] ReadCounts(Value row)
        {
            var counts = new long[Banner.Count];
            for (var at = 1; at < row.Items.Count; at += 2)
            {
                var banner = row[at].AsULong();
                counts[banner < Banner.Count ? banner : throw new FormatException($"there is no banner {banner}")] = row[at + 1].AsLong();
            }

            return counts;
        }

        private void Announce(Field field) => _thread.Post(() => FieldChanged?.Invoke(field));
    }
}
