using System.ComponentModel;

namespace Orleans.Coord.Tcp;

/// <summary>The cipher with which older releases protected their links.</summary>
[Obsolete("Links with an ensemble key use TLS. For connections of your own, use SslStream.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class KeyExchange
{
    /// <inheritdoc cref="LegacyHandshake.DialAsync"/>
    public static Task<Stream> DialAsync(Stream inner, EnsembleKey key, CancellationToken cancellationToken) =>
        LegacyHandshake.DialAsync(inner, key, cancellationToken);

    /// <inheritdoc cref="LegacyHandshake.AcceptAsync"/>
    public static Task<Stream> AcceptAsync(Stream inner, EnsembleKey key, CancellationToken cancellationToken) =>
        LegacyHandshake.AcceptAsync(inner, key, cancellationToken);
}
