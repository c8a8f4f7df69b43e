using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Client;

/// <summary>
/// A fixed number of namespaces, the stripes, over which keys are spread. Each stripe is a consensus group of its own,
/// so locks with different keys share no leader. Make one with <c>coord namespace create NAME --stripes N</c>. Nothing
/// is ordered between stripes: compare fencing tokens only for one key. Safe for concurrent use.
/// </summary>
public sealed class CoordPool : IAsyncDisposable
{
    private readonly CoordDataSource[] _stripes;

    private CoordPool(CoordDataSource[] stripes) => _stripes = stripes;

    /// <summary>The data source of each stripe. The pool owns them. Each connects when it is first used.</summary>
    public IReadOnlyList<CoordDataSource> Stripes => _stripes;

    /// <summary>Finds the stripes of a pool.</summary>
    /// <param name="options">
    /// The servers of the default tree, and the pool's name as <see cref="CoordClientOptions.Namespace"/>.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    /// <exception cref="CoordException">There is no such pool, or no server answers.</exception>
    public static async Task<CoordPool> OpenAsync(
        CoordClientOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(options.Namespace, nameof(options));
        options.Validate();
        NamespaceDirectory directory =
            await NamespaceDirectory.ReadAsync(options, cancellationToken).ConfigureAwait(false);
        return directory.StripesOf(options.Namespace) is { Length: > 0 } names
            ? new CoordPool([.. names.Select(SourceOf)])
            : throw new CoordException(CoordErrorCode.NoNode, null, $"There is no pool {options.Namespace}.");

        CoordDataSource SourceOf(string stripe)
        {
            CoordClientOptions own = options.Clone();
            own.Namespace = stripe;
            return new CoordDataSource(own);
        }
    }

    /// <summary>The data source of the stripe that has a key. Every client finds the same one, for ever.</summary>
    /// <param name="key">For instance the path of a lock.</param>
    public CoordDataSource For(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return _stripes[StripeOf(key, _stripes.Length)];
    }

    /// <summary>Ends the sessions of all stripes.</summary>
    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_stripes.Select(static stripe => stripe.DisposeAsync().AsTask())).ConfigureAwait(false);

    // This must never change: clients of two versions would give one lock two holders.
    internal static int StripeOf(string key, int stripes) =>
        (int)(BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key))) % (ulong)stripes);
}
