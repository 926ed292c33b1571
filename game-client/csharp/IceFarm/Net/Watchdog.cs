namespace IceFarm
{
    /// <summary>
    /// Decides when to ping a gateway and when to give it up. Only an unanswered ping condemns a gateway, so a game that has not polled
    /// for a while keeps its connection.
    /// </summary>
    internal sealed class Watchdog
    {
        private const long IdlePingMs = 20_000;
        private const long SuspectMs = 2_000;
        private const long PongMs = 2_000;

        private long _quietSinceMs;
        private long _pingedAtMs;
        private bool _awaitsPong;

        public Watchdog(long nowMs) => _quietSinceMs = _pingedAtMs = nowMs;

        public enum Verdict
        {
            Wait,
            Ping,
            Leave,
        }

        public void OnMessage(long nowMs) => (_quietSinceMs, _awaitsPong) = (nowMs, false);

        /// <summary>A gateway owes a message while a request is open, and one each second for a view.</summary>
        public Verdict Check(long nowMs, bool owesMessage)
        {
            if (_awaitsPong) return nowMs - _pingedAtMs >= PongMs ? Verdict.Leave : Verdict.Wait;

            if (!owesMessage) _quietSinceMs = nowMs;
            if (nowMs - _quietSinceMs < SuspectMs && nowMs - _pingedAtMs < IdlePingMs) return Verdict.Wait;

            (_pingedAtMs, _awaitsPong) = (nowMs, true);
            return Verdict.Ping;
        }
    }
}
