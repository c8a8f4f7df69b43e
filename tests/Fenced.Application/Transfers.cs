using System.Data;
using System.Data.Common;
using Dapper;
using Npgsql;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Fenced.Application;

/// <summary>Moves coins between two rows, by a read and a later write, and notes each move in a ledger.</summary>
internal sealed class Transfers(CoordDataSource coord, NpgsqlDataSource database)
{
    private volatile TaskCompletionSource _go = new();

    public Task GoAsync()
    {
        Interlocked.Exchange(ref _go, new()).SetResult();
        return Task.CompletedTask;
    }

    /// <summary>Tries until it has committed or has waited at the step. On a busy machine any try may fail.</summary>
    public async Task MoveOnceAsync(string name, IsolationLevel level, string step, string kind)
    {
        bool hasWaited = false;
        Steps.Listen(reached =>
        {
            if (reached == step && !hasWaited)
            {
                hasWaited = true;
                Task go = _go.Task;
                Console.WriteLine($"{name} waits");
                go.Wait();
            }
        });

        Exception? error;
        do
        {
            error = await TryMoveAsync(name, level, kind);
        }
        while (error is not null && !hasWaited);

        Console.WriteLine(error is null ? $"{name} committed" : $"{name} refused: {error.GetType().Name}");
    }

    public async Task LoopAsync(string name, IsolationLevel level)
    {
        // The faults should find it inside its transaction.
        Steps.Listen(static _ => Thread.Sleep(5));
        while (true)
        {
            await TryMoveAsync(name, level, "fenced");
        }
    }

    private async Task<Exception?> TryMoveAsync(string name, IsolationLevel level, string kind)
    {
        try
        {
            await MoveAsync(name, level, kind);
            return null;
        }
        catch (Exception e)
        {
            Console.WriteLine($"{name} failed: {e.Message}");
            await Task.Delay(100);
            return e;
        }
    }

    private async Task MoveAsync(string name, IsolationLevel level, string kind)
    {
        const string Read = "SELECT balance FROM account WHERE name = @name AND side = @side";
        const string Write = "UPDATE account SET balance = @balance WHERE name = @name AND side = @side";

        await using CoordHandle held = await coord.CreateLock($"/{name}").AcquireAsync();
        await using NpgsqlConnection connection = await database.OpenConnectionAsync();
        Steps.Reach("granted");
        var options = new FencedTransactionOptions
        {
            IsolationLevel = level,
            IdleTimeout = kind == "patient" ? Timeout.InfiniteTimeSpan : null,
        };
        await using DbTransaction transaction = kind == "unfenced"
            ? await connection.BeginTransactionAsync(level)
            : await held.BeginTransactionAsync(connection, options);
        Steps.Reach("begun");
        int from = await connection.QuerySingleAsync<int>(Read, new { name, side = "from" }, transaction);
        int to = await connection.QuerySingleAsync<int>(Read, new { name, side = "to" }, transaction);
        Steps.Reach("read");
        await connection.ExecuteAsync(Write, new { name, side = "from", balance = from - 1 }, transaction);
        Steps.Reach("debited");
        await connection.ExecuteAsync(Write, new { name, side = "to", balance = to + 1 }, transaction);
        await connection.ExecuteAsync(
            "INSERT INTO ledger VALUES (@name, @FencingToken, @to)", new { name, held.FencingToken, to }, transaction);
        Steps.Reach("written");
        await transaction.CommitAsync();
        Steps.Reach("committed");
    }
}
