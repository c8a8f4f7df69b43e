namespace Orleans.Coord.Cli;

/// <summary>
/// What the exit code tells a script. docs/reference/commands.md documents these numbers: they do not change.
/// </summary>
internal static class ExitCode
{
    /// <summary>The command succeeded.</summary>
    public const int Ok = 0;

    /// <summary>The command failed or found nothing, or a comparison found differences.</summary>
    public const int Failed = 1;

    /// <summary>The command line cannot be read.</summary>
    public const int Usage = 2;

    /// <summary>No server answers, or the connection was lost.</summary>
    public const int Unreachable = 3;

    /// <summary>Permission was denied.</summary>
    public const int Denied = 4;

    /// <summary>Somebody else has changed the znode meanwhile, or it already exists.</summary>
    public const int Conflict = 5;

    /// <summary>Ctrl-C ended the command.</summary>
    public const int Interrupted = 130;
}
