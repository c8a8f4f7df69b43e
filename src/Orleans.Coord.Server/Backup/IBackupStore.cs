namespace Orleans.Coord.Server.Backup;

/// <summary>Where backups are kept: a folder, or a bucket. Names are paths with slashes.</summary>
internal interface IBackupStore : IDisposable
{
    /// <summary>Reports the name of each file, one after the other and in any order.</summary>
    /// <exception cref="BackupException">The store does not answer, or refuses.</exception>
    Task ListAsync(Action<string> found, CancellationToken cancellationToken);

    /// <summary>Writes a file, whole or not at all. Replaces a file with the same name.</summary>
    /// <exception cref="BackupException">The store does not answer, or refuses.</exception>
    Task PutAsync(string name, Stream content, CancellationToken cancellationToken);

    /// <summary>Opens a file for reading, from its beginning to its end.</summary>
    /// <exception cref="BackupException">The store does not answer, refuses, or has no such file.</exception>
    Task<Stream> OpenAsync(string name, CancellationToken cancellationToken);

    /// <summary>Deletes a file, if it exists.</summary>
    /// <exception cref="BackupException">The store does not answer, or refuses.</exception>
    Task DeleteAsync(string name, CancellationToken cancellationToken);
}

/// <summary>What works with any store.</summary>
internal static class BackupStoreExtensions
{
    /// <summary>The names of all files.</summary>
    /// <exception cref="BackupException">The store does not answer, or refuses.</exception>
    public static async Task<IReadOnlyList<string>> ListAsync(
        this IBackupStore store, CancellationToken cancellationToken)
    {
        List<string> names = [];
        await store.ListAsync(names.Add, cancellationToken);
        return names;
    }
}

/// <summary>A backup cannot be written or read. The message is a sentence for the operator.</summary>
internal sealed class BackupException : Exception
{
    /// <summary>Creates an exception without a text.</summary>
    public BackupException()
    {
    }

    /// <summary>Creates an exception with its sentence.</summary>
    public BackupException(string message)
        : base(message)
    {
    }

    /// <summary>Creates an exception with its sentence and its cause.</summary>
    public BackupException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
