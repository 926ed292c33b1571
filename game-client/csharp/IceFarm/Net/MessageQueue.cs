using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>Messages on their way from one thread to one other. The producer adds only while there is room.</summary>
    internal sealed class MessageQueue
    {
        /// <summary>What a message costs beside its bytes, so that empty ones fill the queue too.</summary>
        private const int Overhead = 64;

        private readonly Queue<byte[]> _messages = new();
        private readonly int _capacity;
        private long _bytes;

        /// <summary>At most one side waits: the queue cannot be both full and empty.</summary>
        private TaskCompletionSource<bool>? _waiter;

        public MessageQueue(int capacityBytes) => _capacity = capacityBytes;

        public long Bytes => Interlocked.Read(ref _bytes);

        public bool HasRoom => Bytes < _capacity;

        public void Add(byte[] message)
        {
            lock (_messages)
            {
                _messages.Enqueue(message);
                Resize(message.Length + Overhead);
            }
        }

        public bool TryTake([NotNullWhen(true)] out byte[]? message)
        {
            lock (_messages)
            {
                if (!_messages.TryDequeue(out message)) return false;

                Resize(-(message.Length + Overhead));
                return true;
            }
        }

        public async Task<byte[]> Take(CancellationToken cancel)
        {
            byte[]? message;
            while (!TryTake(out message)) await ChangeFrom(0, cancel);
            return message;
        }

        public async Task WaitForRoom(CancellationToken cancel)
        {
            for (var bytes = Bytes; bytes >= _capacity; bytes = Bytes) await ChangeFrom(bytes, cancel);
        }

        private async Task ChangeFrom(long bytes, CancellationToken cancel)
        {
            // The waiter must not resume inside the lock, nor on the game's thread.
            var waiter = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_messages)
            {
                if (_bytes != bytes) return;
                _waiter = waiter;
            }

            using var registration = cancel.Register(() => waiter.TrySetCanceled(cancel));
            await waiter.Task;
        }

        private void Resize(int bytes)
        {
            Interlocked.Add(ref _bytes, bytes);
            _waiter?.TrySetResult(true);
            _waiter = null;
        }
    }
}
