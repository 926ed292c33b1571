using System;
using System.Diagnostics.CodeAnalysis;
using System.IO;
using System.Net.WebSockets;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>
    /// A <see cref="ClientWebSocket"/> between two bounded queues. While the game does not poll, the inbox fills and reading stops; the
    /// gateway then merges the changes that it cannot send.
    /// </summary>
    internal sealed class SystemSocket : ISocket
    {
        public const int InboxBytes = 1 << 20;
        public const int MaxMessageBytes = 16 << 20;

        private const int OutboxBytes = 1 << 20;

        private readonly MessageQueue _inbox = new(InboxBytes);
        private readonly MessageQueue _outbox = new(OutboxBytes);
        private readonly CancellationTokenSource _disposed = new();
        private volatile string? _endedBecause;

        public SystemSocket(Uri address)
        {
            var cancel = _disposed.Token;
            _ = Task.Run(() => Run(address, cancel));
        }

        public string? EndedBecause => _endedBecause;

        /// <summary>How much has arrived and waits for the game.</summary>
        public long UnreadBytes => _inbox.Bytes;

        public void Send(byte[] message)
        {
            if (_outbox.HasRoom) _outbox.Add(message);
            else _endedBecause ??= "the gateway does not read";
        }

        public bool TryReceive([NotNullWhen(true)] out byte[]? message) => _inbox.TryTake(out message);

        public void Dispose()
        {
            _disposed.Cancel();
            _disposed.Dispose();
        }

        private async Task Run(Uri address, CancellationToken cancel)
        {
            try
            {
                using var socket = new ClientWebSocket();
                socket.Options.SetRequestHeader("User-Agent", SystemTransport.UserAgent);
                await socket.ConnectAsync(address, cancel);

                _ = Write(socket, cancel);
                _endedBecause ??= await Read(socket, cancel);
            }
            catch (Exception error)
            {
                // Each runtime has its own exceptions for a failed connection.
                _endedBecause ??= error.Message;
            }
        }

        /// <summary>Returns why it has ended.</summary>
        private async Task<string> Read(WebSocket socket, CancellationToken cancel)
        {
            var buffer = new byte[16 << 10];
            while (true)
            {
                await _inbox.WaitForRoom(cancel);

                using var message = new MemoryStream();
                WebSocketReceiveResult part;
                do
                {
                    part = await socket.ReceiveAsync(new ArraySegment<byte>(buffer), cancel);
                    if (part.MessageType == WebSocketMessageType.Close) return $"the gateway has closed (code {(int?)part.CloseStatus})";
                    if (message.Length + part.Count > MaxMessageBytes) return "the gateway has sent a message that is too long";
                    message.Write(buffer, 0, part.Count);
                }
                while (!part.EndOfMessage);

                _inbox.Add(message.ToArray());
            }
        }

        private async Task Write(WebSocket socket, CancellationToken cancel)
        {
            try
            {
                while (true)
                {
                    var message = await _outbox.Take(cancel);
                    await socket.SendAsync(new ArraySegment<byte>(message), WebSocketMessageType.Binary, true, cancel);
                }
            }
            catch (Exception)
            {
                // The reader reports the end, after any `bye` that explains it.
            }
        }
    }
}
