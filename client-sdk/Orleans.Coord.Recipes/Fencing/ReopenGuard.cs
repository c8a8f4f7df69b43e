using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Keeps work from going on outside its fenced transaction after the connection has broken. Dapper and EF Core open a
/// closed connection by themselves, and EF Core's retrying strategy then repeats the statement, unless it knows of the
/// transaction. That statement would commit without a fence. So the first such opening fails.
/// </summary>
/// <remarks>
/// Nothing tells when the application is done with a broken transaction. So the guard holds only for the method that
/// has begun it, and for what that calls. A pooled context takes its connection to other requests, which may open it.
/// </remarks>
internal sealed class ReopenGuard
{
    private static readonly ConditionalWeakTable<DbConnection, ReopenGuard> Guards = [];
    private static readonly AsyncLocal<bool> IsFencedWork = new();

    private bool _isArmed;

    private ReopenGuard(DbConnection connection) => connection.StateChange += Changed;

    /// <summary>Marks the rest of the nearest <c>async</c> method among the callers as fenced work.</summary>
    public static void MarkCaller() => IsFencedWork.Value = true;

    /// <summary>The connection has a fenced transaction from now on.</summary>
    public static void Arm(DbConnection connection) =>
        Volatile.Write(ref Guards.GetValue(connection, static known => new(known))._isArmed, true);

    /// <summary>Lets the connection be opened.</summary>
    public static void Disarm(DbConnection connection)
    {
        if (Guards.TryGetValue(connection, out ReopenGuard? guard))
        {
            Volatile.Write(ref guard._isArmed, false);
        }
    }

    // Npgsql's State says Closed for a broken connection too.
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Npgsql itself reads this property")]
    private static bool IsBroken(object connection) =>
        connection.GetType().GetProperty("FullState")?.GetValue(connection) is ConnectionState.Broken;

    private void Changed(object connection, StateChangeEventArgs change)
    {
        if (change.CurrentState != ConnectionState.Open)
        {
            if (change.OriginalState == ConnectionState.Open && !IsBroken(connection))
            {
                Volatile.Write(ref _isArmed, false);
            }
        }
        else if (Interlocked.Exchange(ref _isArmed, false) && IsFencedWork.Value)
        {
            throw new InvalidOperationException(
                "This connection broke in a fenced transaction, so further statements would run outside the fence. "
                + "Begin again with BeginTransactionAsync, which opens the connection. With EF Core, pass the "
                + "transaction to UseTransactionAsync, and do all of it inside the execution strategy.");
        }
    }
}
