using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// An access control list, prepared for judging. Its addresses are parsed. In a long list, each other identity of a
/// caller costs one look-up instead of a pass over all entries. The order of the entries does not matter.
/// </summary>
internal readonly struct AclIndex
{
    /// <summary>If a list has fewer entries, a pass over it is faster.</summary>
    public const int From = 8;

    private readonly byte[] _encoded;
    private readonly Dictionary<byte[], Dictionary<byte[], Permissions>>? _byScheme;
    private readonly Addresses[] _addresses;
    private readonly Permissions _anySasl;

    /// <param name="encoded">The list as a well-formed jute vector.</param>
    public AclIndex(byte[] encoded)
    {
        _encoded = encoded;
        Count = Math.Max(0, new JuteReader(encoded).ReadInt());
        _byScheme = Count < From ? null : new(BytesComparer.Instance);
        List<Addresses>? addresses = null;
        for (var entry = new AclEntries(encoded); entry.MoveNext();)
        {
            Anyone |= entry.IsAnyone ? entry.Permissions : default;
            _anySasl |= entry.Scheme.SequenceEqual("sasl"u8) ? entry.Permissions : default;
            if (!entry.Scheme.SequenceEqual("ip"u8))
            {
                Add(entry);
            }
            else if (IpRange.TryParse(entry.Id, out IpRange range))
            {
                (addresses ??= []).Add(new Addresses(range, entry.Permissions));
            }
        }

        _addresses = addresses?.ToArray() ?? [];
    }

    /// <summary>The number of entries.</summary>
    public int Count { get; }

    /// <summary>Whether the list has at least <see cref="From"/> entries.</summary>
    public bool IsLong => _byScheme is not null;

    /// <summary>How many dictionaries it has.</summary>
    public int Dictionaries => _byScheme is null ? 0 : 1 + _byScheme.Count;

    /// <summary>The rights of every caller.</summary>
    public Permissions Anyone { get; }

    /// <summary>Comparisons that one address of a caller costs.</summary>
    public int AddressCount => _addresses.Length;

    /// <summary>The rights that the list gives a caller, without the super user's.</summary>
    public Permissions RightsOf(ReadOnlySpan<byte> identities)
    {
        Permissions rights = Anyone;
        var reader = new JuteReader(identities);
        for (int left = reader.ReadCount(8); left > 0; left--)
        {
            ReadOnlySpan<byte> scheme = reader.ReadString();
            ReadOnlySpan<byte> id = reader.ReadString();
            if (reader.Failed)
            {
                break;
            }

            rights |= scheme.SequenceEqual("ip"u8) ? RightsOfAddress(id) : RightsOfName(scheme, id);
        }

        return rights;
    }

    private Permissions RightsOfName(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id)
    {
        Permissions rights = scheme.SequenceEqual("sasl"u8) && id.SequenceEqual("super"u8) ? _anySasl : default;
        if (_byScheme is null)
        {
            for (var entry = new AclEntries(_encoded); entry.MoveNext();)
            {
                rights |= id.SequenceEqual(entry.Id) && scheme.SequenceEqual(entry.Scheme) ? entry.Permissions : 0;
            }
        }
        else if (_byScheme.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(scheme, out var byId)
            && byId.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(id, out Permissions own))
        {
            rights |= own;
        }

        return rights;
    }

    private Permissions RightsOfAddress(ReadOnlySpan<byte> text)
    {
        Permissions rights = default;
        if (_addresses.Length > 0 && IpRange.TryParseAddress(text, out IpRange address))
        {
            foreach (ref readonly Addresses addresses in _addresses.AsSpan())
            {
                rights |= addresses.Range.Contains(address) ? addresses.Permissions : default;
            }
        }

        return rights;
    }

    private void Add(in AclEntries entry)
    {
        if (_byScheme is null)
        {
            return;
        }

        if (!_byScheme.GetAlternateLookup<ReadOnlySpan<byte>>()
            .TryGetValue(entry.Scheme, out Dictionary<byte[], Permissions>? byId))
        {
            _byScheme.Add(entry.Scheme.ToArray(), byId = new Dictionary<byte[], Permissions>(BytesComparer.Instance));
        }

        CollectionsMarshal.GetValueRefOrAddDefault(byId, entry.Id.ToArray(), out _) |= entry.Permissions;
    }

    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Addresses(IpRange Range, Permissions Permissions);
}
