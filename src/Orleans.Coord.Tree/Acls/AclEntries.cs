using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Reads the entries of an access control list in place. A tree may have millions of lists, and objects for their
/// entries would make each garbage collection slow.
/// </summary>
/// <param name="encoded">The list as a well-formed jute vector.</param>
internal ref struct AclEntries(ReadOnlySpan<byte> encoded)
{
    private JuteReader _reader = new(encoded[sizeof(int)..]);

    public Permissions Permissions { get; private set; }

    public ReadOnlySpan<byte> Scheme { get; private set; }

    public ReadOnlySpan<byte> Id { get; private set; }

    public readonly bool IsAnyone => Scheme.SequenceEqual("world"u8) && Id.SequenceEqual("anyone"u8);

    /// <summary>Moves to the first or the next entry. Returns false after the last one.</summary>
    public bool MoveNext()
    {
        if (_reader.Rest.IsEmpty)
        {
            return false;
        }

        Permissions = (Permissions)_reader.ReadInt();
        Scheme = _reader.ReadString();
        Id = _reader.ReadString();
        Invariant.Check(!_reader.Failed);
        return true;
    }
}
