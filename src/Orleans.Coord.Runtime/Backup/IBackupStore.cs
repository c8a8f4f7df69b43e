namespace Orleans.Coord.Runtime.Backup;

/// <summary>Where backups are kept: a folder, or a bucket. Names are paths with slashes.</summary>
internal interface IBackupStore : IDisposable
{
    /// <summary>Reports the name of each file, one after the other and in any order.</summary>
    /// <param name="after">Leaves out the names up to this one, in ordinal order; null for none.</param>
    /// <param name="found">Takes a name.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="BackupException">The store does not answer, or refuses.</exception>
    Task ListAsync(string? after, Action<string> found, CancellationToken cancellationToken);

    /// <summary>Writes a file, whole or not at all. Replaces a file with the same name.</summary>
    /// <exception cref="BackupException">The store does not answer, or refuses.</exception>
    Task PutAsync(string name, Stream content, CancellationToken cancellationToken);

    /// <summary>Copies a whole file into an empty stream that can seek.</summary>
    /// <exception cref="BackupException">The store does not answer, refuses, or has no such file.</exception>
    Task GetAsync(string name, Stream target, CancellationToken cancellationToken);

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
        await store.ListAsync(null, names.Add, cancellationToken);
        return names;
    }
}

/// <summary>A backup cannot be written or read. The message is a sentence for the operator.</summary>
internal sealed class BackupException(string message, Exception? innerException = null)
    : Exception(message, innerException);
