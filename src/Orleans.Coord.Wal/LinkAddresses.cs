using System.Globalization;
using System.Net;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Remembers where the members listened for each other (file <c>LINKS</c>). So they find each other after a restart,
/// even if their usual source of addresses is down.
/// </summary>
public static class LinkAddresses
{
    /// <summary>The saved addresses; none if the file is missing, is damaged, or has another source.</summary>
    /// <param name="directory">An owned data directory.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="source">
    /// Names where the addresses come from. A copy of the directory in another cluster must not call the original's
    /// members.
    /// </param>
    public static IReadOnlyDictionary<ReplicaId, IPEndPoint> Read(string directory, IDisk disk, string source)
    {
        Dictionary<ReplicaId, IPEndPoint> addresses = [];
        try
        {
            string text = TextFile.Read(disk, directory, FileNames.Links) ?? "";
            foreach (string line in text.StartsWith(Heading(source), StringComparison.Ordinal) ? text.Split('\n') : [])
            {
                if (line.Split(' ') is [string member, string place]
                    && byte.TryParse(member, NumberStyles.None, CultureInfo.InvariantCulture, out byte id) && id > 0
                    && IPEndPoint.TryParse(place, out IPEndPoint? address) && address.Port > 0)
                {
                    addresses[new ReplicaId(id)] = address;
                }
            }
        }
        catch (StorageException)
        {
            // The source has the addresses too, so this must not prevent a start.
        }

        return addresses;
    }

    /// <summary>Replaces the saved addresses, durably. See <see cref="Read"/> for the parameters.</summary>
    /// <exception cref="StorageException">The file cannot be written.</exception>
    public static void Write(
        string directory, IDisk disk, string source, IReadOnlyDictionary<ReplicaId, IPEndPoint> addresses)
    {
        IEnumerable<string> lines = addresses.OrderBy(one => one.Key).Select(one => $"{one.Key} {one.Value}\n");
        TextFile.Write(disk, directory, FileNames.Links, Heading(source) + string.Concat(lines));
    }

    // The file holds only ASCII.
    private static string Heading(string source) => $"source {Uri.EscapeDataString(source)}\n";
}
