namespace Orleans.Coord.Cli;

/// <summary>Explains an exception in plain English, with what to do and the exit code.</summary>
internal static class Failures
{
    /// <summary>Ends a refusal whose code names no cause. <see cref="Causes"/> replaces it if it finds one.</summary>
    public const string UnknownCause = "`coord status` or the server's log says why.";

    /// <summary>The message and the exit code; null if the exception is a bug.</summary>
    public static (string Message, int Code)? Explain(Exception failure) => failure switch
    {
        CliException cli => (cli.Message, cli.Code),
        OutcomeUnknownException unknown => (
            (unknown.InnerException is null ? "The connection was lost before the answer came" : "No valid answer came")
            + $", so {unknown.Path} may or may not have changed. "
            + $"Check with `coord stat {unknown.Path}` before you try again.",
            ExitCode.Unreachable),
        TransactionFailedException { Code: CoordErrorCode.Ok or CoordErrorCode.RuntimeInconsistency } => (
            "The server refused the changes as a whole. Nothing was changed.", ExitCode.Failed),
        TransactionFailedException refused => (
            $"Nothing was changed: {Explain(refused.Code, refused.Path)}", CodeOf(refused.Code)),
        OtherNamespaceException => (
            "That namespace was deleted. If its name or port now means another one, start again to use that.",
            ExitCode.Failed),
        // The client knows which side has refused the login, and what to check.
        CoordException { Code: CoordErrorCode.AuthFailed } login
            when login.Message.Contains("Kerberos", StringComparison.Ordinal) =>
            (login.Message + ".", CodeOf(login.Code)),
        CoordException coord => (Explain(coord.Code, coord.Path), CodeOf(coord.Code)),
        ArgumentException { ParamName: "path" } path => (path.Message, ExitCode.Usage),
        IOException io => (io.Message, ExitCode.Failed),
        UnauthorizedAccessException denied => (denied.Message, ExitCode.Failed),
        _ => null,
    };

    /// <summary>Explains a server's error code for a path.</summary>
    public static string Explain(CoordErrorCode code, string? path)
    {
        string where = path ?? "that znode";
        return code switch
        {
            CoordErrorCode.NoNode => $"There is no znode {where}.",
            CoordErrorCode.NodeExists => $"The znode {where} already exists.",
            CoordErrorCode.NotEmpty => $"{where} has children. `coord rm -r {where}` deletes them too.",
            CoordErrorCode.BadVersion =>
                $"Somebody else has changed {where}, so its version is different. `coord stat {where}` shows it.",
            CoordErrorCode.NoAuth =>
                $"Permission denied at {where}. Pass credentials with --auth or COORD_AUTH. `coord acl get {where}` "
                + "shows who has access.",
            CoordErrorCode.AuthFailed =>
                "The server refuses the credentials in --auth (or COORD_AUTH). Write SCHEME:CREDENTIALS, for instance "
                + "digest:USER:PASSWORD.",
            CoordErrorCode.SessionClosedRequireSaslAuth =>
                "The server requires a login from this machine. Pass --key, --cert or --auth sasl:USER:PASSWORD, or "
                + "start the silos with --allow and this machine's network.",
            CoordErrorCode.InvalidAcl =>
                "The server refuses the access control list. Write entries as SCHEME:ID:PERMISSIONS, for instance "
                + "world:anyone:r. The scheme `auth` needs credentials with --auth.",
            CoordErrorCode.BadArguments when path is "/" or "/zookeeper" =>
                $"{where} belongs to the server, which does not allow this.",
            CoordErrorCode.BadArguments => $"The server refuses the path or an argument at {where}.",
            CoordErrorCode.NoChildrenForEphemerals =>
                $"{where} cannot be created: its parent is ephemeral, and ephemeral znodes have no children.",
            CoordErrorCode.QuotaExceeded => $"{where} would exceed the quota of its subtree.",
            CoordErrorCode.Unimplemented =>
                "This server does not support the operation. It is an older version, or the operation is disabled.",
            CoordErrorCode.NotReadOnly => "The server is read-only now: it has no quorum. Try again when it has one.",
            CoordErrorCode.ThrottledOp => "The server is overloaded and refused the request. Try again in a moment.",
            CoordErrorCode.ConnectionLoss =>
                "The connection was lost repeatedly. `coord status` shows which servers answer.",
            CoordErrorCode.SessionExpired => "The session was lost, and with it the command's watches. Run it again.",
            CoordErrorCode.HistoryLost => "The server no longer has all changes since that zxid.",
            CoordErrorCode.SystemError => $"The server refuses this at {where}. {UnknownCause}",
            _ => $"The server answers {code} at {where}.",
        };
    }

    /// <summary>The exit code that goes with a server's code.</summary>
    public static int CodeOf(CoordErrorCode code) => code switch
    {
        CoordErrorCode.NoAuth or CoordErrorCode.AuthFailed or CoordErrorCode.SessionClosedRequireSaslAuth =>
            ExitCode.Denied,
        CoordErrorCode.BadVersion or CoordErrorCode.NodeExists => ExitCode.Conflict,
        CoordErrorCode.ConnectionLoss or CoordErrorCode.SessionExpired => ExitCode.Unreachable,
        CoordErrorCode.BadArguments => ExitCode.Usage,
        _ => ExitCode.Failed,
    };
}
