// A program as somebody wrote it for the C# SDK of release 5. Do not edit it to make it compile.
using System.Threading.Tasks;
using IceFarm;

namespace Release5
{
    internal static class Guild
    {
        /// <summary>Enters, fills a guild's chest by a call, sees it pushed, and may not write it. The caller polls the client.</summary>
        public static async Task<string> PlayAsync(GameClient client)
        {
            var credentials = await client.Accounts.RegisterAsync("manny");
            await client.ConnectAsync(token: credentials.Token);

            var pushed = new TaskCompletionSource<string>();
            SharedDocuments shared = client.Shared;
            shared.Changed += (string key, Document document) =>
            {
                if (document.Exists) pushed.TrySetResult(key);
            };
            shared.Refused += (string collection, string key, GameException error) => pushed.TrySetException(error);
            shared.Follow(collection: "chest", key: "elks");

            await client.CallAsync("share", Value.Parse(@"{""key"":""elks"",""documents"":{""chest"":{""value"":""flint"",""readers"":[""manny""]}}}"));
            var guild = await pushed.Task;
            var followed = shared.At("chest", guild)!.Value.AsString();
            shared.Unfollow("chest", guild);

            DocumentRef chest = client.SharedDocument(collection: "chest", key: guild);
            try
            {
                await chest.WriteAsync(Value.Parse("\"gold\""));
                return "a player has written a shared document";
            }
            catch (GameException error)
            {
                return $"{guild}, {followed}, {(await chest.ReadAsync()).Value.AsString()}, {error.Reason}";
            }
        }
    }
}
