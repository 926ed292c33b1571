// A program as somebody wrote it for the C# SDK of release 4. Do not edit it to make it compile.
using System.Threading.Tasks;
using IceFarm;

namespace Release4
{
    internal static class FirstFarm
    {
        /// <summary>Enters, farms, writes a sign and is rejected once. The caller polls the client.</summary>
        public static async Task<string> PlayAsync(GameClient client)
        {
            var credentials = await client.Accounts.RegisterAsync("manny");
            await client.ConnectAsync(token: credentials.Token);

            var site = (await client.FindSitesAsync())[0];
            client.Watch(site.X - 32, site.Y - 32, width: 64, height: 64);
            await client.GiveAsync(site, Command.Claim("sloth"));
            await client.GiveAsync(site, Command.Plant("lichen"));
            await client.GiveAsync(site, Command.Build("hut"));

            var sign = client.FieldDocument("sign", site);
            await sign.WriteAsync(Value.Parse("\"Keep out\""), ifVersion: (await sign.ReadAsync()).Version);

            try
            {
                await client.GiveAsync(site, Command.Plant("lichen"));
                return "planted twice";
            }
            catch (GameException error) when (error.IsRejection)
            {
                var field = await client.ReadFieldAsync(site);
                var text = (await sign.ReadAsync()).Value.AsString();
                return $"{field.Owner}, {field.Crop}, {string.Concat(field.Buildings)}, {text}, {error.Reason}";
            }
        }
    }
}
