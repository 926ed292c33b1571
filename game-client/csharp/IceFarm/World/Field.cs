using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>One version of a field. Characters, crops and buildings have the names of the rule book.</summary>
    public sealed class Field
    {
        private readonly RuleBook _rules;
        private Value _character;
        private Value _crop;
        private IReadOnlyList<Value> _buildings = Array.Empty<Value>();

        private Field(RuleBook rules) => _rules = rules;

        /// <summary>Where the field is.</summary>
        public Place Place { get; private set; }

        /// <summary>Grows with every change; 0 if the field never had an owner.</summary>
        public long Version { get; private set; }

        /// <summary>The owner's name; null if the field is free.</summary>
        public string? Owner { get; private set; }

        /// <summary>The character that lives there, if any.</summary>
        public string? Character => _character.IsNull ? null : _rules.NameOf("characters", _character);

        /// <summary>The crop that grows there, if any.</summary>
        public string? Crop => _crop.IsNull ? null : _rules.NameOf("crops", _crop);

        /// <summary>When the crop was planted.</summary>
        public DateTimeOffset? PlantedAt { get; private set; }

        /// <summary>When the crop is ripe. Compare it with <see cref="GameClient.WorldTime"/>.</summary>
        public DateTimeOffset? RipeAt { get; private set; }

        /// <summary>The buildings on the field.</summary>
        public IEnumerable<string> Buildings => _buildings.Select(building => _rules.NameOf("buildings", building));

        /// <summary>The price in acorns; null if the field is not for sale.</summary>
        public ulong? Price { get; private set; }

        /// <summary>Reads a row of a land frame.</summary>
        internal static Field FromRow(Block chunk, Value row, Value owners, RuleBook rules) => new(rules)
        {
            Place = chunk.CellAt(row[0]),
            Version = row[1].AsLong(),
            Owner = row[2].IsNull ? null : owners[row[2].AsInt()].AsString(),
            _character = row[3],
            _crop = row[4][0],
            PlantedAt = UnixTime.ReadOrNull(row[4][1]),
            RipeAt = UnixTime.ReadOrNull(row[4][2]),
            _buildings = row[5].Items,
            Price = row[6].AsULongOrNull(),
        };

        /// <summary>Reads the <c>field</c> of an answer.</summary>
        internal static Field FromAnswer(Value field, RuleBook rules) => new(rules)
        {
            Place = Place.Read(field["x"], field["y"]),
            Version = field["version"].AsLong(),
            Owner = field["owner"].AsStringOrNull(),
            _character = field["character"],
            _crop = field["crop"]["name"],
            PlantedAt = UnixTime.ReadOrNull(field["crop"]["planted_ms"]),
            RipeAt = UnixTime.ReadOrNull(field["crop"]["ripe_ms"]),
            _buildings = field["structures"].Items,
            Price = field["price"].AsULongOrNull(),
        };
    }
}
