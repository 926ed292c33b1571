using System;
using System.Collections.Generic;
using System.Threading.Tasks;

namespace IceFarm
{
    /// <summary>
    /// The only way from the SDK into the game's code. Events and the ends of tasks wait here until the SDK has finished a step, so a
    /// callback may call the SDK, or throw, and never finds its state half changed. The queue is emptied before the next message is read.
    /// </summary>
    internal sealed class GameThread
    {
        private readonly Queue<Action> _callbacks = new();
        private int? _id;

        /// <summary>The first caller is the game's thread. An engine may construct its scripts on another one.</summary>
        public void Check()
        {
            _id ??= Environment.CurrentManagedThreadId;
            if (_id != Environment.CurrentManagedThreadId) throw new InvalidOperationException("use a GameClient on one thread only");
        }

        public void Post(Action callback) => _callbacks.Enqueue(callback);

        public void Succeed<T>(TaskCompletionSource<T> task, T result) => Post(() => task.SetResult(result));

        public void Fail<T>(TaskCompletionSource<T> task, GameException error) => Post(() => task.SetException(error));

        public void RunCallbacks()
        {
            while (_callbacks.TryDequeue(out var callback)) callback();
        }
    }
}
