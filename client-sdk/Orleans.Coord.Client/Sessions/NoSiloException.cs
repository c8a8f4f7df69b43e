namespace Orleans.Coord.Client;

/// <summary>The silo that a session needs cannot start. Waiting would not help, so callers learn it at once.</summary>
internal sealed class NoSiloException(string message, Exception? inner)
    : CoordException(CoordErrorCode.SystemError, null, message, inner);
