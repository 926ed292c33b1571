// A program as somebody wrote it for the C# SDK of release 6. Do not edit it to make it compile.
using System.Linq;
using System.Threading.Tasks;
using IceFarm;

namespace Release6
{
    internal static class Mailbox
    {
        /// <summary>Enters, posts to the own mailbox, sees the line pushed, and may not remove it. The caller polls the client.</summary>
        public static async Task<string> PlayAsync(GameClient client)
        {
            client.WatchesScreen = true;
            client.TunnelsRequests = true;
            var credentials = await client.Accounts.RegisterAsync("manny");
            await client.ConnectAsync(token: credentials.Token);

            var pushed = new TaskCompletionSource<Line>();
            ChannelRef mail = client.PlayerChannel("mail");
            using FollowedChannel followed = mail.Follow();
            followed.Changed += (ChannelUpdate update) =>
            {
                if (update.Lines.Count > 0) pushed.TrySetResult(update.Lines[0]);
            };
            followed.Refused += (GameException error) => pushed.TrySetException(error);

            long number = await mail.PostAsync(value: Value.Parse("\"hello\""));
            Line line = await pushed.Task;
            ChannelUpdate read = await mail.ReadAsync(after: 0);
            try
            {
                await mail.RemoveAsync(number: number, reason: "Rude");
                return "a player has removed a line";
            }
            catch (GameException error)
            {
                return $"{line.Number}, {line.Player}, {read.Lines.Single().Value.AsString()}, {read.Next}, {error.Reason}";
            }
        }
    }
}
