using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    /// <summary>A game's main loop, in real time.</summary>
    internal static class Frames
    {
        private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

        /// <summary>Polls the clients until the condition holds.</summary>
        public static void Until(string claim, Func<bool> condition, params GameClient[] clients)
        {
            var watch = Stopwatch.StartNew();
            while (!condition())
            {
                Assert.That(watch.Elapsed < Deadline, $"in time, {claim}");

                // This only spaces out the polls.
                Thread.Sleep(2);
                Array.ForEach(clients, client => client.Poll());
            }
        }

        /// <summary>Polls until the task has ended, however it ends.</summary>
        public static TTask Ended<TTask>(this GameClient client, TTask task)
            where TTask : Task
        {
            Until("the task ends", () => task.IsCompleted, client);
            return task;
        }

        public static void Await(this GameClient client, Task task) => client.Ended(task).GetAwaiter().GetResult();

        public static T Await<T>(this GameClient client, Task<T> task) => Assert.Done(client.Ended(task));
    }
}
