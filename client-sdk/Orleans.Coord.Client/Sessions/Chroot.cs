using System.Buffers;
using System.Text;

namespace Orleans.Coord.Client;

/// <summary>The root of all paths of a client. Checks paths, and translates them in both directions.</summary>
internal sealed class Chroot
{
    private readonly string _prefix;

    /// <param name="root">A valid path; <c>/</c> for none.</param>
    public Chroot(string root)
    {
        Check(root, nameof(root));
        _prefix = root == "/" ? "" : root;
    }

    /// <summary>Which writes through this root ask for the servers' reserve; null if none do.</summary>
    public ReserveClaim? Reserve { get; init; }

    public string ToServer(string path)
    {
        Check(path, nameof(path));
        return Join(path);
    }

    /// <summary>
    /// Like <see cref="ToServer"/>, for paths to which the server appends a number. They may end in a slash.
    /// </summary>
    public string ToServerSequential(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        Check(path + "0", nameof(path));
        return _prefix + path;
    }

    public string ToClient(string serverPath)
    {
        if (_prefix.Length == 0 || !Contains(serverPath))
        {
            return serverPath;
        }

        return serverPath.Length == _prefix.Length ? "/" : serverPath[_prefix.Length..];
    }

    /// <summary>
    /// Whether the server's path is below the root. A listing by prefix also finds the root's siblings.
    /// </summary>
    public bool Contains(string serverPath) =>
        serverPath.StartsWith(_prefix, StringComparison.Ordinal)
        && (serverPath.Length == _prefix.Length || serverPath[_prefix.Length] == '/');

    private static void Check(string path, string parameter)
    {
        ArgumentNullException.ThrowIfNull(path, parameter);
        byte[]? rented = null;
        int most = Encoding.UTF8.GetMaxByteCount(path.Length);
        Span<byte> bytes = most <= 512 ? stackalloc byte[512] : rented = ArrayPool<byte>.Shared.Rent(most);
        bool valid = ZnodePath.IsValid(bytes[..Encoding.UTF8.GetBytes(path, bytes)]);
        if (rented is not null)
        {
            ArrayPool<byte>.Shared.Return(rented);
        }

        if (!valid)
        {
            throw ZnodeName.InvalidPath(path, parameter);
        }
    }

    /// <summary>Like <see cref="ToServer"/>, for a path that is checked already.</summary>
    public string Join(string path)
    {
        if (_prefix.Length == 0)
        {
            return path;
        }

        return path.Length == 1 ? _prefix : _prefix + path;
    }
}
