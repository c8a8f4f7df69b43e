using System.Formats.Tar;

namespace Orleans.Coord.Cli;

/// <summary>
/// A subtree as a tar file. It contains one file with the data of each znode, which any tool can read and change. One
/// more file has everything else, in the format of <see cref="DumpFile"/>. A tar of plain files and folders can be
/// loaded too.
/// </summary>
internal static class TarDump
{
    /// <summary>How many bytes <see cref="IsTar"/> needs.</summary>
    public const int HeaderBytes = 512;

    // Holds the data of a znode with children, because a folder in a tar cannot have data.
    private const string DataOfFolder = ".znode";
    private const string Description = ".coord-dump.jsonl";
    private const int MaxFileBytes = 1 << 28;

    /// <summary>Whether a file begins like a tar: with a header that has zero bytes, and an octal checksum.</summary>
    public static bool IsTar(ReadOnlySpan<byte> start) => start.Length >= HeaderBytes
        && start[..HeaderBytes].Contains((byte)0) && !start[151..154].ContainsAnyExceptInRange((byte)'0', (byte)'7');

    /// <summary>Writes a tar.</summary>
    /// <param name="output">Receives the tar.</param>
    /// <param name="heading">See <see cref="DumpFile.Heading"/>.</param>
    /// <param name="znodes">Parents before children. They are read twice.</param>
    /// <exception cref="CliException">A znode's name is reserved for the tar's own files.</exception>
    public static void Write(Stream output, string heading, IEnumerable<DumpedZnode> znodes)
    {
        using var tar = new TarWriter(output, TarEntryFormat.Pax, leaveOpen: true);
        using (var description = new StreamWriter(PrivateFile.Temporary()))
        {
            DumpFile.Write(description, heading, znodes.Select(static znode => znode with { Data = default }));
            description.BaseStream.Position = 0;
            Add(tar, Description, description.BaseStream);
        }

        DumpedZnode? last = null;
        foreach (DumpedZnode? next in znodes.Append<DumpedZnode?>(null))
        {
            if (last is not null)
            {
                // If it has children, the first one comes next.
                Add(tar, last, hasChildren: next?.Below.StartsWith(last.Below + "/", StringComparison.Ordinal) == true);
            }

            last = next;
        }
    }

    /// <summary>Reads a tar.</summary>
    /// <param name="input">The tar, not compressed.</param>
    /// <param name="name">Its name in messages.</param>
    /// <param name="tree">Receives the znodes.</param>
    /// <param name="step">Is called for each znode that is read.</param>
    /// <exception cref="InputException">The file is not a whole tar, or an entry cannot be a znode.</exception>
    public static void Read(Stream input, string name, LoadedTree tree, Action step)
    {
        using var files = new TarFiles(tree);
        try
        {
            using var tar = new TarReader(input, leaveOpen: true);
            while (tar.GetNextEntry() is { } entry)
            {
                string below = Znodes.Resolve("/", entry.Name).TrimEnd('/');
                if (below == "/" + Description)
                {
                    using var text = new InputText(entry.DataStream ?? Stream.Null, $"{Description} in {name}");
                    tree.Root = DumpFile.Read(text, znode =>
                    {
                        step();
                        return files.Describe(znode);
                    });
                }
                else if (entry.EntryType is TarEntryType.RegularFile or TarEntryType.V7RegularFile)
                {
                    AddFile(files, below, BytesOf(entry));
                }
                else if (entry.EntryType == TarEntryType.Directory)
                {
                    files.AddFolder(below);
                }
                else if (entry.EntryType != TarEntryType.GlobalExtendedAttributes)
                {
                    throw new InputException(
                        name, 0,
                        $"{below} in the tar is neither a file nor a folder. To store links as files, use `tar "
                        + "--dereference --hard-dereference`.");
                }

                step();
            }

            // Only the end of a gzip stream has its checksum.
            input.CopyTo(Stream.Null);
        }
        catch (Exception e) when (e is InvalidDataException or FormatException or EndOfStreamException
            or OverflowException or NotSupportedException)
        {
            throw new InputException(name, 0, $"this is not a readable tar file. {e.Message}");
        }

        if (files.FindMissing() is { } missing)
        {
            throw new InputException(
                name, 0,
                $"the dump is incomplete: it describes {missing}, but has no file for it. Dump the subtree again. To "
                + $"load only the files that are there, remove {Description} from the tar.");
        }
    }

    private static void Add(TarWriter tar, DumpedZnode znode, bool hasChildren)
    {
        string name = znode.Below.TrimStart('/');
        if (Znodes.Name("/" + name) is DataOfFolder or Description)
        {
            throw new CliException(
                $"A tar cannot contain a znode with the name {name}. Dump the subtree as JSON lines.");
        }

        if (hasChildren && name.Length > 0)
        {
            tar.WriteEntry(new PaxTarEntry(TarEntryType.Directory, name + "/"));
        }

        bool isFolder = hasChildren || name.Length == 0;
        if (!isFolder || !znode.Data.IsEmpty)
        {
            Add(tar, isFolder ? $"{name}/{DataOfFolder}".TrimStart('/') : name, new MemoryStream(znode.Data.ToArray()));
        }
    }

    private static void Add(TarWriter tar, string name, Stream data) =>
        tar.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, name) { DataStream = data });

    private static void AddFile(TarFiles files, string below, byte[] data)
    {
        string name = below[(below.LastIndexOf('/') + 1)..];
        // The tar of macOS adds such a file for the attributes of each real one.
        bool isAppleDouble = name is ['.', '_', ..] && data is [0, 5, 0x16, 7, ..];
        if (!isAppleDouble)
        {
            files.AddFile(name == DataOfFolder ? below[..^(name.Length + 1)] : below, data);
        }
    }

    private static byte[] BytesOf(TarEntry entry)
    {
        byte[] bytes = entry.Length <= MaxFileBytes
            ? new byte[entry.Length]
            : throw new InvalidDataException($"{entry.Name} has {Units.Size(entry.Length)}, too much for a znode.");
        return entry.DataStream?.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) < bytes.Length
            ? throw new EndOfStreamException("It was cut short.")
            : bytes;
    }

    /// <summary>Joins the files and folders of a tar with its description, whichever comes first.</summary>
    private sealed class TarFiles(LoadedTree tree) : IDisposable
    {
        private readonly LoadedTree _described = new();

        public bool Describe(DumpedZnode znode)
        {
            if (tree.Find(znode.Below) is { } file)
            {
                tree.Set(znode with { Data = file.Data });
            }

            return _described.Set(znode);
        }

        public void AddFile(string below, byte[] data)
        {
            AddFolder(below[..Math.Max(0, below.LastIndexOf('/'))]);
            tree.Set(Described(below) with { Data = data, IsMereFolder = false });
        }

        // A tar need not list the folders of its files.
        public void AddFolder(string below)
        {
            for (; !tree.Contains(below); below = below[..Math.Max(0, below.LastIndexOf('/'))])
            {
                tree.Set(Described(below));
            }
        }

        // A dump that was cut short describes all znodes. Loading it would empty those whose files it lacks.
        public string? FindMissing()
        {
            AddFolder("");
            return _described.FirstOrDefault(znode => !tree.Contains(znode.Below))?.Below;
        }

        public void Dispose() => _described.Dispose();

        private DumpedZnode Described(string below) =>
            _described.Find(below) ?? new DumpedZnode(below, "persistent", default, null, null) { IsMereFolder = true };
    }
}
