using System.Data.Common;
using System.Runtime.CompilerServices;
using Npgsql;

namespace Orleans.Coord.SiloHost.Postgres;

/// <summary>
/// Connections for the replicas' data, which notice a commit that the synchronous standby lacks. If somebody cancels
/// the wait for that standby, PostgreSQL reports success and only warns. Orleans does not pass warnings on.
/// </summary>
internal sealed class ReplicaConnections(string connectionString) : DbDataSource
{
    // The warning has no code of its own, and its text depends on the server's language.
    private const string WaitForStandby = "SyncRepWaitForLSN";

    private static readonly AsyncLocal<StrongBox<bool>> _lacksStandby = new();

    public override string ConnectionString => connectionString;

    /// <summary>Runs an operation of Orleans' grain storage.</summary>
    /// <exception cref="IOException">It has committed something that a failover would lose.</exception>
    public static async Task RunAsync(Func<Task> operation)
    {
        StrongBox<bool> lacksStandby = _lacksStandby.Value = new();
        await operation();
        if (lacksStandby.Value)
        {
            throw new IOException("somebody has cancelled the wait for the synchronous standby");
        }
    }

    protected override DbConnection CreateDbConnection()
    {
        var connection = new NpgsqlConnection(connectionString);
        if (_lacksStandby.Value is { } lacksStandby)
        {
            connection.Notice += (_, said) => lacksStandby.Value |= said.Notice.Routine == WaitForStandby;
        }

        return connection;
    }
}
