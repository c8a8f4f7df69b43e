using System.Globalization;

namespace Orleans.Coord;

/// <summary>Addresses as people write them: <c>HOST:PORT</c>, with an IPv6 address in brackets.</summary>
internal static class HostPort
{
    /// <summary>Reads a host with or without a port. An IPv6 address without brackets has none.</summary>
    /// <param name="text">The address.</param>
    /// <param name="host">The host, without brackets.</param>
    /// <param name="port">The port; null if the text has none.</param>
    /// <returns>False if the host is empty, or the port is not a number from 1 to 65535.</returns>
    public static bool TryParse(string text, out string host, out int? port)
    {
        int colon = text.LastIndexOf(':');
        bool hasPort = colon >= 0
            && (text.IndexOf(':', StringComparison.Ordinal) == colon || text[colon - 1] == ']');
        host = (hasPort ? text[..colon] : text).Trim('[', ']');
        port = hasPort
            && ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort own)
            && own > 0 ? own : null;
        return host.Length > 0 && hasPort == port.HasValue;
    }

    /// <summary>The text that <see cref="TryParse"/> reads.</summary>
    public static string Format(string host, int port) => string.Create(
        CultureInfo.InvariantCulture, $"{(host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host)}:{port}");
}
