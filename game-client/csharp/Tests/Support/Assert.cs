using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace IceFarm.Tests
{
    internal static class Assert
    {
        public static void That(bool condition, string claim)
        {
            if (!condition) throw new InvalidOperationException($"not true: {claim}");
        }

        public static void Equal<T>(T expected, T actual, string about = "") =>
            That(EqualityComparer<T>.Default.Equals(expected, actual), $"{actual} is {expected} {about}");

        public static void Json(string expected, Value actual) => Equal(Fake.Json(expected), actual);

        public static void Sequence<T>(IEnumerable<T> actual, params T[] expected) =>
            That(actual.SequenceEqual(expected), $"[{string.Join(", ", actual)}] is [{string.Join(", ", expected)}]");

        public static void Throws<T>(Action action, string about = "")
            where T : Exception
        {
            try
            {
                action();
            }
            catch (T)
            {
                return;
            }

            That(false, $"it throws {typeof(T).Name} {about}");
        }

        /// <summary>The result of a task that must have ended. Waiting for it would block the game's thread for ever.</summary>
        public static T Done<T>(Task<T> task)
        {
            That(task.IsCompleted, "the task has ended");
            return task.GetAwaiter().GetResult();
        }

        public static GameException Failed(Task task, string reason, bool mayHaveApplied = false)
        {
            var error = task.Exception?.InnerException as GameException;
            Equal(reason, error?.Reason, $"(the task is {task.Status}: {error?.Details})");
            Equal(mayHaveApplied, error!.MayHaveApplied, "as MayHaveApplied");
            return error;
        }
    }
}
