using System.Data.Common;
using System.Net;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Tells the errors of a grain storage that no repetition cures from an outage. Providers pass on what their drivers
/// throw, and this package refers to none of those. Whatever is not known here counts as an outage.
/// </summary>
internal static class StoreRefusals
{
    private const string Right = "Give the silo's account the right to read, insert and update there.";
    private const string Login = "Correct the account, the password and the database in the provider's connection.";
    private const string Tables = "Create Orleans' tables for grain storage in this database.";
    private const string Size = "The store must take records of 60 KiB. Raise its limit, or choose another store.";
    private const string Bouncer = "Behind PgBouncer, add No Reset On Close=true to the connection string";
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
                : new IOException(HintFor(e) is { } hint ? $"{reason}. {hint}" : reason, e);
        }
    }

    // What the operator has to do about an error; null if it may pass by itself.
    private static string? CureOf(Exception? error) => error switch
    {
        null => null,
        DbException { SqlState: "42501" } or UnauthorizedAccessException => Right,
        DbException { SqlState: "28000" or "28P01" or "3D000" } => Login,
        DbException { SqlState: "42P01" or "42883" or "42S02" } => Tables,
        DbException { SqlState: "22001" or "54000" } => Size,
        DbException { SqlState: "22003" } =>
            "The row's version has reached the limit of its column. Stop the silos, and set that version to 1.",

        // MySQL gives many errors one state, and SQL Server gives none.
        DbException => (error.GetType().Name, PropertyOf(error, "Number")) switch
        {
            ("MySqlException", 1142 or 1370) or ("SqlException", 229) => Right,
            ("MySqlException", 1044 or 1049) or ("SqlException", 18456) => Login,
            ("MySqlException", 1305) or ("SqlException", 208) => Tables,
            _ => CureOf(error.InnerException),
        },
        _ when Says(error, "DeleteStorageKey") || Says(error, "DeleteStateOnClear") =>
            "Remove DeleteStateOnClear from the provider's options. The log does not need it.",
        _ when StatusOf(error) == HttpStatusCode.Unauthorized || Says(error, "NOAUTH") || Says(error, "WRONGPASS")
            || Says(error, "AuthenticationFailure") => Login,
        InvalidOperationException when Says(error, "more than one element") => Doubled,
        _ when StatusOf(error) == HttpStatusCode.Forbidden || Says(error, "NOPERM") => Right,
        _ when StatusOf(error) == HttpStatusCode.RequestEntityTooLarge || Says(error, "too large") => Size,
        _ when error.GetType().Name is "JsonException" or "JsonSerializationException" or "CodecNotFoundException" =>
            "Give this provider the serializer that it had when the record was written.",
        _ => CureOf(error.InnerException),
    };

    // What helps if an outage comes from the connection string. These errors also occur in any fail-over.
    private static string? HintFor(Exception? error) => error switch
    {
        null => null,
        DbException { SqlState: "25006" } =>
            "A pooled connection leads to a standby. If this lasts, add Connection Lifetime=5 to the connection string",
        DbException when error.GetType().Name == "SqlException" && PropertyOf(error, "Number") is 4060 =>
            "Azure SQL says so while it moves a database. If this lasts, check the database's name and the account",
        DbException { SqlState: "25001" or "26000" or "42P05" or "08P01" } => Bouncer,
        _ when Says(error, "Received backend message") || Says(error, "unexpected backend message") => Bouncer,
        _ => HintFor(error.InnerException),
    };

    private static bool Says(Exception error, string words) =>
        error.Message.Contains(words, StringComparison.OrdinalIgnoreCase);

    // Azure's exceptions have a Status. Those of Cosmos and AWS have a StatusCode.
    private static HttpStatusCode? StatusOf(Exception error) =>
        (PropertyOf(error, "Status") ?? PropertyOf(error, "StatusCode")) switch
        {
            int number => (HttpStatusCode)number,
            HttpStatusCode code => code,
            _ => null,
        };

    private static object? PropertyOf(Exception error, string name) =>
        Array.Find(error.GetType().GetProperties(), one => one.Name == name)?.GetValue(error);
}
