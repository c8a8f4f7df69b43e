using System.Globalization;
using System.Text;
using Orleans.Coord.Client;

namespace Orleans.Coord.Clustering;

/// <summary>
/// A silo's last sign of life, as the data of its znode of <see cref="SiloPresence"/>. That znode is small, and ends
/// with the silo.
/// </summary>
internal static class SiloHeartbeat
{
    public static byte[] Encode(DateTime time) =>
        Encoding.UTF8.GetBytes(time.ToString("O", CultureInfo.InvariantCulture));

    /// <summary>
    /// The time in UTC; null if there is none. The servers' time of the write counts if it is later, so that a silo
    /// whose clock is behind does not look stale.
    /// </summary>
    public static DateTime? Decode(ZnodeData znode)
    {
        DateTime written = DateTime.UnixEpoch.AddMilliseconds(znode.Stat.Mtime);
        return !DateTime.TryParse(
            znode.GetText(), CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out DateTime time)
            ? null
            : time > written ? time : written;
    }
}
