using System.Formats.Tar;
using System.IO.Compression;
using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>
/// A subtree as a tar file. It contains one file with the data of each znode, which any tool can read and change. One
/// more file has everything else, in the format of <see cref="DumpFile"/>. A tar of plain files and folders can be
/// loaded too.
/// </summary>
internal static class TarDump
{
    // Holds the data of a znode with children, because a folder in a tar cannot have data.
    private const string DataOfFolder = ".znode";
    private const string Description = ".coord-dump.jsonl";

    /// <summary>Whether a file's name means a tar, and whether a compressed one.</summary>
    public static (bool IsTar, bool IsCompressed) FormOf(string file)
    {
        bool compressed = file.EndsWith(".tar.gz", StringComparison.Ordinal)
            || file.EndsWith(".tgz", StringComparison.Ordinal);
        return (compressed || file.EndsWith(".tar", StringComparison.Ordinal), compressed);
    }

    /// <summary>Writes a tar.</summary>
    /// <param name="output">Receives the tar.</param>
    /// <param name="compress">Whether to compress it.</param>
    /// <param name="heading">See <see cref="DumpFile.Heading"/>.</param>
    /// <param name="znodes">Parents before children.</param>
    /// <param name="cancellation">Ctrl-C.</param>
    /// <exception cref="CliException">A znode's name is reserved for the tar's own files.</exception>
    public static async Task WriteAsync(
        Stream output, bool compress, string heading, IReadOnlyList<DumpedZnode> znodes, CancellationToken cancellation)
    {
        await using Stream? zip = compress ? new GZipStream(output, CompressionLevel.Optimal, leaveOpen: true) : null;
        await using var tar = new TarWriter(zip ?? output, TarEntryFormat.Pax, leaveOpen: true);
        IEnumerable<string> lines = znodes.Select(static znode => (znode with { Data = default }).ToLine());
        await AddAsync(tar, Description, Encoding.UTF8.GetBytes(string.Join('\n', [heading, .. lines, ""])));
        for (int i = 0; i < znodes.Count; i++)
        {
            DumpedZnode znode = znodes[i];
            // If it has children, the first one comes next.
            string next = i + 1 < znodes.Count ? znodes[i + 1].Below : "";
            bool isFolder = znode.Below.Length == 0 || next.StartsWith(znode.Below + "/", StringComparison.Ordinal);
            string name = znode.Below.TrimStart('/');
            if (Znodes.Name("/" + name) is DataOfFolder or Description)
            {
                throw new CliException(
                    $"A tar cannot contain a znode with the name {name}. Dump the subtree as JSON lines.");
            }

            if (isFolder && name.Length > 0)
            {
                await tar.WriteEntryAsync(new PaxTarEntry(TarEntryType.Directory, name + "/"), cancellation);
            }

            if (!isFolder || !znode.Data.IsEmpty)
            {
                string file = !isFolder ? name : name.Length == 0 ? DataOfFolder : $"{name}/{DataOfFolder}";
                await AddAsync(tar, file, znode.Data);
            }
        }

        Task AddAsync(TarWriter to, string name, ReadOnlyMemory<byte> data) => to.WriteEntryAsync(
            new PaxTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(data.ToArray()) },
            cancellation);
    }

    /// <summary>Reads a tar.</summary>
    /// <returns>
    /// The root that the dump was taken from, or / if the tar does not say; and its znodes, parents first.
    /// </returns>
    /// <exception cref="CliException">The file is not a whole tar, or an entry cannot be a znode.</exception>
    public static async Task<(string Root, List<DumpedZnode> Znodes)> ReadAsync(
        Stream input, bool isCompressed, CancellationToken cancellation)
    {
        string root = "/";
        var found = new Dictionary<string, DumpedZnode>(StringComparer.Ordinal) { [""] = Plain("") };
        var data = new List<(string Below, byte[]? Data)>();
        try
        {
            await using Stream? zip = isCompressed ? new GZipStream(input, CompressionMode.Decompress) : null;
            await using var tar = new TarReader(zip ?? input);
            while (await tar.GetNextEntryAsync(copyData: false, cancellation) is { } entry)
            {
                string name = Below(entry.Name);
                byte[] bytes = await BytesOfAsync(entry, cancellation);
                if (name == "/" + Description)
                {
                    (root, List<DumpedZnode> described) = await DumpFile.ReadAsync(
                        new StreamReader(new MemoryStream(bytes)), cancellation);
                    described.ForEach(znode => found[znode.Below] = znode);
                }
                else if (entry.EntryType is TarEntryType.Directory or TarEntryType.RegularFile
                    or TarEntryType.V7RegularFile)
                {
                    bool isOfFolder = Znodes.Name(name.Length == 0 ? "/" : name) == DataOfFolder;
                    byte[]? content = entry.EntryType == TarEntryType.Directory ? null : bytes;
                    data.Add((isOfFolder ? name[..^(DataOfFolder.Length + 1)] : name, content));
                }
                else if (entry.EntryType != TarEntryType.GlobalExtendedAttributes)
                {
                    throw new CliException(
                        $"{name} in the tar is neither a file nor a folder. Nothing was changed. To store links as "
                        + "files, use `tar --dereference --hard-dereference`.");
                }
            }
        }
        catch (Exception e) when (e is InvalidDataException or FormatException or EndOfStreamException)
        {
            throw new CliException($"This is not a readable dump or tar file: {e.Message}");
        }

        RequireWhole(found.Keys, data.Select(static file => file.Below));
        foreach ((string below, byte[]? bytes) in data)
        {
            AddParents(found, below);
            DumpedZnode znode = found.GetValueOrDefault(below, Plain(below));
            found[below] = bytes is null ? znode : znode with { Data = bytes, IsMereFolder = false };
        }

        return (root, [.. found.Values.OrderBy(static znode => znode.Below, Comparer<string>.Create(Znodes.Compare))]);
    }

    // A dump that was cut short describes all znodes. Loading it would empty those whose files it lacks.
    private static void RequireWhole(IEnumerable<string> described, IEnumerable<string> files)
    {
        var parents = new Dictionary<string, DumpedZnode>(StringComparer.Ordinal);
        HashSet<string> present = ["", .. files];
        foreach (string file in present)
        {
            AddParents(parents, file);
        }

        if (described.FirstOrDefault(below => !present.Contains(below) && !parents.ContainsKey(below)) is { } missing)
        {
            throw new CliException(
                $"The dump is incomplete: it describes {missing}, but has no file for it. Dump the subtree again. To "
                + $"load only the files that are there, remove {Description} from the tar.");
        }
    }

    private static DumpedZnode Plain(string below) =>
        new(below, "persistent", default, null, null) { IsMereFolder = true };

    private static void AddParents(Dictionary<string, DumpedZnode> found, string below)
    {
        for (int slash = below.LastIndexOf('/'); slash > 0; slash = below.LastIndexOf('/', slash - 1))
        {
            found.TryAdd(below[..slash], Plain(below[..slash]));
        }
    }

    private static string Below(string name)
    {
        string path = Znodes.Resolve("/", name);
        return path.Length == 1 ? "" : path;
    }

    private static async Task<byte[]> BytesOfAsync(TarEntry entry, CancellationToken cancellation)
    {
        using var bytes = new MemoryStream();
        await (entry.DataStream?.CopyToAsync(bytes, cancellation) ?? Task.CompletedTask);
        return bytes.Length < entry.Length ? throw new EndOfStreamException("It was cut short.") : bytes.ToArray();
    }
}
