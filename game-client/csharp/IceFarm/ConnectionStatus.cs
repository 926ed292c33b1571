namespace IceFarm
{
    /// <summary>What the client's connection is doing.</summary>
    public enum ConnectionState
    {
        /// <summary>It has not been started, or the client was disposed.</summary>
        Closed,
        /// <summary>It waits for a gateway's welcome.</summary>
        Connecting,
        /// <summary>A gateway has welcomed the client.</summary>
        Open,
        /// <summary>It has lost a gateway, and tries the next one by itself.</summary>
        Waiting,
        /// <summary>It does not try again: the token is not valid, the player is banned, or the gateway has another protocol.</summary>
        Refused,
    }

    /// <summary>The state of the connection, and its cause.</summary>
    public sealed class ConnectionStatus
    {
        internal ConnectionStatus(ConnectionState state, string gateway, Problem? cause = null) =>
            (State, Gateway, Cause) = (state, gateway, cause == null ? null : new GameException(cause));

        /// <summary>What the connection is doing.</summary>
        public ConnectionState State { get; }

        /// <summary>The address of the gateway that is in use, is being tried, or was lost.</summary>
        public string Gateway { get; }

        /// <summary>Why the connection is waiting, or was refused.</summary>
        public GameException? Cause { get; }

        /// <inheritdoc/>
        public override string ToString() => Cause == null ? $"{State} at {Gateway}" : $"{State} at {Gateway}: {Cause.Message}";
    }
}
