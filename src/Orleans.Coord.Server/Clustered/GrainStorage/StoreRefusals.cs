using System.Data.Common;
using System.Net;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Tells the errors of a grain storage that no repetition cures from an outage. Providers pass on what their drivers
/// throw, and this package refers to none of those. Whatever is not known here counts as an outage.
/// </summary>
internal static class StoreRefusals
{
    private const string Right = "Give the silo's account the right to read, write and delete there.";
    private const string Size = "The store must take records of 128 KiB. Raise its limit, or choose another store.";
    private const string Doubled = "The table has two rows for it. Stop the silos, and delete all but the row with "
        + "the highest version.";

    /// <summary>Whether a read has failed because two inserts of one record have both succeeded.</summary>
    public static bool IsDoubled(DiskException error) => error.Message.Contains(Doubled, StringComparison.Ordinal);

    /// <summary>An error that ends the waiting for the store.</summary>
    public static DiskException Of(string reason) => new(DiskError.AccessDenied, "use", RecordDisk.StoreName, reason);

    /// <summary>Runs a call of a provider, and sorts its errors.</summary>
    /// <param name="call">The call.</param>
    /// <param name="subject">What it is about, for messages.</param>
    /// <exception cref="RecordConflictException">The etag was old.</exception>
    /// <exception cref="DiskException">The store refuses for good. The message names the cure.</exception>
    /// <exception cref="IOException">Otherwise. It is not known whether the call has had its effect.</exception>
    public static async Task SortAsync(Func<Task> call, string subject)
    {
        try
        {
            await call();
        }
        catch (InconsistentStateException e)
        {
            throw new RecordConflictException($"Somebody else has changed {subject}.", e);
        }
        catch (Exception e)
        {
            // Some drivers add the whole response in further lines.
            string reason = e.Message.Split('\n')[0].TrimEnd('\r', '.', ' ');
            throw CureOf(e) is { } cure
                ? Of($"it has refused {subject} ({reason}). {cure}")
                : new IOException(reason, e);
        }
    }

    // What the operator has to do about an error; null if it may pass by itself.
    private static string? CureOf(Exception? error) => error switch
    {
        null => null,
        DbException { SqlState: "42501" } or UnauthorizedAccessException => Right,
        DbException { SqlState: "42P01" or "42883" } => "Create Orleans' tables for grain storage in this database.",
        DbException { SqlState: "22001" or "54000" } => Size,
        DbException { SqlState: "22003" } =>
            "The row's version has reached the limit of its column. Stop the silos, and set that version to 1.",
        InvalidOperationException when Says(error, "more than one element") => Doubled,
        _ when StatusOf(error) == HttpStatusCode.Forbidden || Says(error, "NOPERM") => Right,
        _ when StatusOf(error) == HttpStatusCode.RequestEntityTooLarge || Says(error, "too large") => Size,
        _ when error.GetType().Name is "JsonException" or "JsonSerializationException" or "CodecNotFoundException" =>
            "Use Orleans' default serializer for this provider, and do not change it while the store has data.",
        _ => CureOf(error.InnerException),
    };

    private static bool Says(Exception error, string words) =>
        error.Message.Contains(words, StringComparison.OrdinalIgnoreCase);

    // Azure's exceptions have a Status. Those of Cosmos and AWS have a StatusCode.
    private static HttpStatusCode? StatusOf(Exception error) =>
        Array.Find(error.GetType().GetProperties(), static one => one.Name is "Status" or "StatusCode")
            ?.GetValue(error) switch
        {
            int number => (HttpStatusCode)number,
            HttpStatusCode code => code,
            _ => null,
        };
}
