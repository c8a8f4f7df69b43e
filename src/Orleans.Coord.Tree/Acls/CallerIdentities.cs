using System.Security.Cryptography;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// The identities of a connection: its address, and then what it authenticated as. There is one object for the
/// connection's life, and its watches use it when they fire.
/// </summary>
public sealed class CallerIdentities
{
    /// <summary>
    /// Marks a scheme of the serving member's own providers in the encoded identities, so that access control lists may
    /// name it. Each request carries it, so all replicas judge a list alike, whatever providers they have.
    /// </summary>
    internal const string ProviderScheme = "provider";

    // The scheme of each identity. The ids are kept only in encoded form, because texts would triple the memory.
    private readonly List<string> _own = new(1);
    private readonly IReadOnlyList<string> _schemes;

    /// <summary>Creates the identities of a new connection.</summary>
    /// <param name="address">The client's IP address as text, without a port.</param>
    /// <param name="schemes">Schemes of the serving member's providers besides ZooKeeper's own.</param>
    public CallerIdentities(string address, IReadOnlyList<string>? schemes = null)
    {
        ArgumentNullException.ThrowIfNull(address);
        _schemes = schemes ?? [];
        Encoded = [];
        // A link-local IPv6 address ends with its interface, which no access control list can name.
        Add("ip", address.Split('%')[0]);
    }

    /// <summary>The identities as a jute vector of scheme and id, for <see cref="CommandCodec"/>.</summary>
    public byte[] Encoded { get; private set; }

    /// <summary>The identities, the address first. Each call decodes them.</summary>
    public IReadOnlyList<(string Scheme, string Id)> All
    {
        get
        {
            var all = new (string Scheme, string Id)[_own.Count];
            var reader = new JuteReader(Encoded);
            reader.ReadInt();
            for (int i = 0; i < all.Length; i++)
            {
                reader.ReadBuffer();
                all[i] = (_own[i], Encoding.UTF8.GetString(reader.ReadBuffer()));
            }

            return all;
        }
    }

    /// <summary>Which extensions the connection's client expects.</summary>
    public ClientDialect Dialect { get; internal set; }

    /// <summary>The scheme of each identity.</summary>
    public IReadOnlyList<string> Schemes => _own;

    /// <summary>
    /// Adds an identity that a client has proven, unless the connection has too many. Each later write carries all of
    /// them.
    /// </summary>
    /// <returns>
    /// False if there would be more than <see cref="CoordLimits.MaxIdentities"/>, or more than
    /// <see cref="CoordLimits.MaxIdentitiesBytes"/> in all. Then nothing is added.
    /// </returns>
    public bool TryAdd(string scheme, string id)
    {
        ArgumentNullException.ThrowIfNull(scheme);
        ArgumentNullException.ThrowIfNull(id);
        if (Has(scheme, id))
        {
            return true;
        }

        // Each character takes at least one byte.
        bool mayFit = _own.Count < CoordLimits.MaxIdentities && id.Length <= CoordLimits.MaxIdentitiesBytes;
        if (!mayFit || Encoded.Length + (2 * sizeof(int)) + Encoding.UTF8.GetByteCount(scheme)
            + Encoding.UTF8.GetByteCount(id) > CoordLimits.MaxIdentitiesBytes)
        {
            return false;
        }

        Add(scheme, id);
        return true;
    }

    /// <summary>Adds what the connection authenticated as. Does nothing if it is there already.</summary>
    /// <param name="scheme">For instance <c>digest</c>; or <c>super</c>, which may do anything.</param>
    /// <param name="id">For instance <c>user:base64(sha1(user:password))</c>.</param>
    public void Add(string scheme, string id)
    {
        ArgumentNullException.ThrowIfNull(scheme);
        ArgumentNullException.ThrowIfNull(id);
        if (Has(scheme, id))
        {
            return;
        }

        IEnumerable<(string, string)> all = All.Append((scheme, id));
        _own.Add(scheme);
        var writer = new JuteWriter();
        writer.WriteInt(_own.Count + _schemes.Count);
        foreach ((string s, string i) in all.Concat(_schemes.Select(own => (ProviderScheme, own))))
        {
            writer.WriteString(s);
            writer.WriteString(i);
        }

        Encoded = writer.Written.ToArray();
    }

    /// <summary>The id that ZooKeeper's digest scheme gives to <c>user:password</c>.</summary>
    public static string DigestId(string userAndPassword) => DigestId(userAndPassword, HashAlgorithmName.SHA1);

    /// <summary>The same with another hash than SHA-1 (ZooKeeper's <c>digestAlg</c>).</summary>
    public static string DigestId(string userAndPassword, HashAlgorithmName algorithm)
    {
        ArgumentNullException.ThrowIfNull(userAndPassword);
        using var hash = IncrementalHash.CreateHash(algorithm);
        hash.AppendData(Encoding.UTF8.GetBytes(userAndPassword));
        int colon = userAndPassword.IndexOf(':', StringComparison.Ordinal);
        string user = colon < 0 ? userAndPassword : userAndPassword[..colon];
        return $"{user}:{Convert.ToBase64String(hash.GetHashAndReset())}";
    }

    /// <summary>Appends the answer to whoAmI: each scheme with its user, without the passwords' digests.</summary>
    internal void WriteClientInfos(JuteWriter output)
    {
        output.WriteInt(_own.Count);
        var reader = new JuteReader(Encoded);
        reader.ReadInt();
        foreach (string scheme in _own)
        {
            output.WriteBuffer(reader.ReadBuffer());
            ReadOnlySpan<byte> id = reader.ReadBuffer();
            int colon = scheme == "digest" ? id.IndexOf((byte)':') : -1;
            output.WriteBuffer(colon < 0 ? id : id[..colon]);
        }
    }

    private bool Has(string scheme, string id)
    {
        byte[] wanted = Encoding.UTF8.GetBytes(id);
        var reader = new JuteReader(Encoded);
        reader.ReadInt();
        foreach (string own in _own)
        {
            reader.ReadBuffer();
            if (reader.ReadBuffer().SequenceEqual(wanted) && own == scheme)
            {
                return true;
            }
        }

        return false;
    }
}
