namespace Orleans.Coord.Client;

/// <summary>A connection string, split into its servers with their root, and the options after them.</summary>
/// <param name="Servers">Null if there is no connection string.</param>
/// <param name="Namespace">The text after <c>;Namespace=</c>, or null.</param>
/// <param name="Grace">The text after <c>;DisconnectGrace=</c>, or null.</param>
internal readonly record struct ConnectionStringParts(string? Servers, string? Namespace, string? Grace)
{
    private const string NamespaceMark = ";Namespace=";
    private const string GraceMark = ";DisconnectGrace=";

    /// <summary>Only these two marks begin an option, because the root may contain a semicolon.</summary>
    public static ConnectionStringParts Of(string? text)
    {
        if (text is null)
        {
            return default;
        }

        int name = text.IndexOf(NamespaceMark, StringComparison.OrdinalIgnoreCase);
        int grace = text.IndexOf(GraceMark, StringComparison.OrdinalIgnoreCase);
        return new(
            text[..Math.Min(name < 0 ? text.Length : name, grace < 0 ? text.Length : grace)],
            name < 0 ? null : text[(name + NamespaceMark.Length)..(grace > name ? grace : text.Length)].Trim(),
            grace < 0 ? null : text[(grace + GraceMark.Length)..(name > grace ? name : text.Length)].Trim());
    }

    /// <summary>Reads the grace. A number without a unit is refused, because it would count as days.</summary>
    /// <returns>Zero if there is none, and null if it cannot be read.</returns>
    public TimeSpan? ReadGrace() => Grace is null ? TimeSpan.Zero : Durations.Parse(Grace);
}
