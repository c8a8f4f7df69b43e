using System.Data.Common;
using System.Net;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Tells the errors of a grain storage that no repetition cures from an outage. Providers pass on what their drivers
/// throw, and this package refers to none of those. Whatever is not known here counts as an outage.
/// </summary>
internal static class StoreRefusals
{
    private const string Right = "Give the silo's account the right to read, write and delete there.";
    private const string Size = "The store must take records of 128 KiB. Raise its limit, or choose another store.";

    /// <summary>An error that ends the waiting for the store.</summary>
    public static DiskException Of(string reason) => new(DiskError.AccessDenied, "use", RecordDisk.StoreName, reason);

    /// <summary>The first line of an error's message. Some drivers add the whole response.</summary>
    public static string ReasonOf(Exception error) => error.Message.Split('\n')[0].TrimEnd('\r', '.', ' ');

    /// <summary>What the operator has to do about an error; null if it may pass by itself.</summary>
    public static string? CureOf(Exception? error) => error switch
    {
        null => null,
        DbException { SqlState: "42501" } or UnauthorizedAccessException => Right,
        DbException { SqlState: "42P01" or "42883" } => "Create Orleans' tables for grain storage in this database.",
        DbException { SqlState: "22001" or "54000" } => Size,
        DbException { SqlState: "22003" } =>
            "The row's version has reached the limit of its column. Stop the silos, and set that version to 1.",
        InvalidOperationException when Says(error, "more than one element") =>
            "Two silos have created the row at once. Stop the silos, delete all but one of the rows with the highest "
            + "version, and add the unique index of docs/GRAIN-STORAGE.md.",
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
