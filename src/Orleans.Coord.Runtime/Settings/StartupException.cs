namespace Orleans.Coord.Runtime;

/// <summary>The silo cannot start. The message tells the operator why and what to do.</summary>
internal class StartupException(string message, Exception? innerException = null)
    : Exception(message, innerException);
