namespace IceFarm
{
    /// <summary>What a player does with a field. Characters, crops and buildings have the names of the rule book.</summary>
    public sealed class Command
    {
        private Command(string verb, params (string, Value)[] arguments) => Keys = Value.Map(arguments).With("do", verb);

        /// <summary>The verb and its arguments, as in the message <c>command</c>.</summary>
        internal Value Keys { get; }

        /// <summary>Takes a free field, on which the character will live.</summary>
        public static Command Claim(string character) => new("claim", ("character", character));

        /// <summary>Sows a crop.</summary>
        public static Command Plant(string crop) => new("plant", ("crop", crop));

        /// <summary>Tends a growing crop, once: it ripens sooner.</summary>
        public static Command Tend() => new("tend");

        /// <summary>Brings in a ripe crop. Its acorns reach the wallet a moment later.</summary>
        public static Command Harvest() => new("harvest");

        /// <summary>Removes the crop, ripe or not. It yields nothing.</summary>
        public static Command Uproot() => new("uproot");

        /// <summary>Puts up a building, at the rule book's price.</summary>
        public static Command Build(string building) => new("build", ("building", building));

        /// <summary>Names the field's price, or with null takes it off the market.</summary>
        public static Command Offer(ulong? price) => new("offer", ("price", price ?? Value.Null));

        /// <summary>Gives the field up, with all that is on it.</summary>
        public static Command Abandon() => new("abandon");

        /// <summary>Buys a field that is for sale, with all that is on it.</summary>
        /// <param name="atMost">The most that the player agrees to pay.</param>
        /// <param name="version">The <see cref="Field.Version"/> that the player has seen. Any other is <c>field_changed</c>.</param>
        public static Command Buy(ulong atMost, long? version = null) =>
            version is { } seen ? new("buy", ("at_most", atMost), ("version", checked((uint)seen))) : new("buy", ("at_most", atMost));
    }

    /// <summary>What a command has done.</summary>
    public sealed class CommandResult
    {
        internal CommandResult(Value result, RuleBook rules)
        {
            Field = Field.FromAnswer(result["field"], rules);
            Earned = result["acorns"].AsULongOrNull() ?? 0;
            Paid = result["price"].AsULongOrNull() ?? 0;
        }

        /// <summary>The field right after the command.</summary>
        public Field Field { get; }

        /// <summary>The acorns that a harvest has yielded.</summary>
        public ulong Earned { get; }

        /// <summary>The acorns that a purchase has cost.</summary>
        public ulong Paid { get; }
    }
}
