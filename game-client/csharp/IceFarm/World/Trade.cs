using System;
using System.Collections.Generic;
using System.Linq;

namespace IceFarm
{
    /// <summary>An offer from one player to another.</summary>
    public sealed class Trade
    {
        internal Trade(Value trade)
        {
            Id = trade["trade"].AsString();
            By = trade["by"].AsString();
            With = trade["with"].AsString();
            Gives = Goods.Read(trade["gives"]);
            Wants = Goods.Read(trade["wants"]);
            State = trade["state"].AsString();
            Until = UnixTime.Read(trade["until_ms"]);
        }

        /// <summary>Identifies the trade.</summary>
        public string Id { get; }

        /// <summary>Who has made the offer.</summary>
        public string By { get; }

        /// <summary>Who may accept it.</summary>
        public string With { get; }

        /// <summary>What <see cref="By"/> gives.</summary>
        public Goods Gives { get; }

        /// <summary>What <see cref="By"/> wants for it.</summary>
        public Goods Wants { get; }

        /// <summary>The state, as in <c>GET /v1/trades</c>.</summary>
        public string State { get; }

        /// <summary>When the offer expires.</summary>
        public DateTimeOffset Until { get; }
    }

    /// <summary>One side of a trade.</summary>
    public sealed class Goods
    {
        /// <summary>Acorns and fields: <c>new Goods(0, here, there)</c>.</summary>
        public Goods(ulong acorns, params Place[] fields) => (Acorns, Fields) = (acorns, fields.ToArray());

        /// <summary>The acorns that change hands.</summary>
        public ulong Acorns { get; }

        /// <summary>The fields that change hands.</summary>
        public IReadOnlyList<Place> Fields { get; }

        internal static Goods Read(Value goods) =>
            new(goods["acorns"].AsULong(), goods["fields"].Items.Select(field => Place.Read(field[0], field[1])).ToArray());

        internal Value ToValue() => Value.Map(("acorns", Acorns), ("fields", Value.List(Fields.Select(at => Value.List(at.X, at.Y)))));
    }
}
