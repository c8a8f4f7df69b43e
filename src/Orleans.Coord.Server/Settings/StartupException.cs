namespace Orleans.Coord.Server;

/// <summary>The silo cannot start. The message tells the operator why and what to do.</summary>
internal class StartupException : Exception
{
    /// <summary>Creates an exception without a text.</summary>
    public StartupException()
    {
    }

    /// <summary>Creates an exception with the sentence to print.</summary>
    public StartupException(string message)
        : base(message)
    {
    }

    /// <summary>Creates an exception with the sentence to print and its cause.</summary>
    public StartupException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
