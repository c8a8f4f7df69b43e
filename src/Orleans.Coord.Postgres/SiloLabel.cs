using System.Globalization;

namespace Orleans.Coord.Postgres;

/// <summary>
/// What a silo says about itself in its row. It is kept as the silo's name, so the tables of earlier releases have room
/// for it, and those releases ignore it.
/// </summary>
/// <param name="Process">Its process.</param>
/// <param name="GivesWay">Whether it runs in Development on its loopback.</param>
/// <param name="Session">The session of its application; 0 for none.</param>
internal sealed record SiloLabel(ProcessMark Process, bool GivesWay, long Session = 0)
{
    private const string Prefix = "coord";
    private const string Development = "development";

    /// <summary>Reads a silo's name; null if it is no label. A later release may add words.</summary>
    public static SiloLabel? Parse(string name) =>
        name.Split(' ') is [Prefix, var network, var pids, var pid, var start, var kind, var session, ..]
        && int.TryParse(pid, NumberStyles.None, CultureInfo.InvariantCulture, out int id)
        && long.TryParse(start, NumberStyles.None, CultureInfo.InvariantCulture, out long began)
        && long.TryParse(session, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long sessionId)
            ? new(new(network, pids, id, began), kind == Development, sessionId)
            : null;

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Prefix} {Process.Network} {Process.Pids} {Process.Pid} {Process.Start} {(GivesWay ? Development : "-")} "
        + $"{Session:x}");
}
