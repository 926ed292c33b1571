namespace IceFarm
{
    /// <summary>
    /// Decides when to ping a gateway and when to give it up. Only an unanswered ping condemns a gateway, so a game that has not polled
    /// for a while keeps its connection.
    /// </summary>
    internal sealed class Watchdog
    {
        private const long IdlePingMs = 20_000;

        /// <summary>A gateway closes a client that is silent for three minutes, even one that receives.</summary>
        private const long KeepAliveMs = 100_000;

        private const long SuspectMs = 2_000;
        private const long PongMs = 2_000;

        private long _quietSinceMs;
        private long _heardAtMs;
        private long _pingedAtMs;
        private bool _awaitsPong;

        public Watchdog(long nowMs) => _quietSinceMs = _heardAtMs = _pingedAtMs = nowMs;

        public enum Verdict
        {
            Wait,
            Ping,
            Leave,
        }

        public void OnMessage(long nowMs)
        {
            _quietSinceMs = _heardAtMs = nowMs;
            _awaitsPong = false;
        }

        /// <summary>A gateway owes a message while a request is open, and one each second for a view that is no screen.</summary>
        public Verdict Check(long nowMs, bool owesMessage, bool savesPings)
        {
            if (_awaitsPong) return nowMs - _pingedAtMs >= PongMs ? Verdict.Leave : Verdict.Wait;

            if (!owesMessage) _quietSinceMs = nowMs;
            var isPingDue = nowMs - _heardAtMs >= IdlePingMs || nowMs - _pingedAtMs >= (savesPings ? KeepAliveMs : IdlePingMs);
            if (nowMs - _quietSinceMs < SuspectMs && !isPingDue) return Verdict.Wait;

            (_pingedAtMs, _awaitsPong) = (nowMs, true);
            return Verdict.Ping;
        }
    }
}
