using System.Text;

namespace IceFarm
{
    /// <summary>Zoomed-out views show players in eight groups, their banners.</summary>
    public static class Banner
    {
        /// <summary>The number of banners.</summary>
        public const int Count = 8;

        /// <summary>The banner of a player, 0 to 7: FNV-1a over the name in UTF-8, folded to three bits.</summary>
        public static int Of(string name)
        {
            var hash = 0x811c_9dc5;
            foreach (var next in Encoding.UTF8.GetBytes(name)) hash = unchecked((hash ^ next) * 0x0100_0193);
            return (int)((hash ^ (hash >> 16)) % Count);
        }
    }
}
