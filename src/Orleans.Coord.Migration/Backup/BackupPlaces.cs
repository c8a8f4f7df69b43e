using System.Text.RegularExpressions;
using Orleans.Coord.Runtime.Backup;

namespace Orleans.Coord.Migration.Backup;

/// <summary>
/// The backups of one tree. Each group that has had a namespace's name has a folder of its own, so those of a namespace
/// may be in several stores.
/// </summary>
internal sealed partial class BackupPlaces : IDisposable
{
    private readonly List<IBackupStore> _stores = [];
    private readonly Dictionary<ArchiveLine, IBackupStore> _lines = [];

    /// <summary>All lines, oldest first.</summary>
    public IReadOnlyList<ArchiveLine> Lines =>
        [.. _lines.Keys.OrderBy(static line => line.Name, StringComparer.Ordinal)];

    /// <summary>The folders of the namespaces that have backups in a place, by the namespaces' names.</summary>
    public static async Task<ILookup<string, string>> NamespacesAsync(BackupSettings place, CancellationToken cancelled)
    {
        string parent = $"{place.To.TrimEnd('/')}/namespaces";
        IEnumerable<string> folders;
        if (place.To.Contains("://", StringComparison.Ordinal))
        {
            using IBackupStore store = S3Store.Open(new BackupSettings { To = parent, S3Endpoint = place.S3Endpoint });
            folders = (await store.ListAsync(cancelled)).Select(static file => file.Split('/')[0]).Distinct();
        }
        else
        {
            var folder = new DirectoryInfo(parent);
            folders = folder.Exists ? folder.GetDirectories().Select(static one => one.Name) : [];
        }

        return folders.Order(StringComparer.Ordinal).Select(static name => NameAndId().Match(name))
            .Where(static match => match.Success)
            .ToLookup(static match => match.Groups[1].Value, match => $"{parent}/{match.Value}");
    }

    /// <summary>Lists the backups of the default tree, or of a namespace.</summary>
    /// <param name="place">As in <c>Coord:Backup:To</c>.</param>
    /// <param name="name">The namespace; null for the default tree.</param>
    /// <param name="cancelled">Ctrl-C.</param>
    /// <exception cref="StartupException">There are none.</exception>
    public async Task ReadAsync(BackupSettings place, string? name, CancellationToken cancelled)
    {
        ILookup<string, string>? spaces = name is null ? null : await NamespacesAsync(place, cancelled);
        foreach (string folder in spaces?[name!] ?? [place.To])
        {
            IBackupStore store = S3Store.Open(new BackupSettings { To = folder, S3Endpoint = place.S3Endpoint });
            _stores.Add(store);
            foreach (ArchiveLine line in ArchiveLine.Of(await store.ListAsync(cancelled)))
            {
                _lines[line] = store;
            }
        }

        if (_lines.Count == 0)
        {
            throw new StartupException(
                spaces is null ? "There are no backups there."
                : spaces.Count == 0 ? $"There are no backups of namespaces in {place.To}."
                : $"There are no backups of namespace {name} there. These namespaces have a folder: "
                    + $"{string.Join(", ", spaces.Select(static one => one.Key))}.");
        }
    }

    /// <summary>The store that has a line.</summary>
    public IBackupStore StoreOf(ArchiveLine line) => _lines[line];

    /// <inheritdoc/>
    public void Dispose() => _stores.ForEach(static store => store.Dispose());

    [GeneratedRegex("^(.+)-[0-9a-f]+$")]
    private static partial Regex NameAndId();
}
