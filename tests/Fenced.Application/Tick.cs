using System.Diagnostics;
using Dapper;
using Npgsql;
using Orleans.Coord.Client.Hosting;

namespace Fenced.Application;

/// <summary>Writes one row for each second, into a table that would take a second one.</summary>
internal sealed class Tick(NpgsqlDataSource database, string deadlyStep) : ICoordJob
{
    public const string Schedule = "* * * * * *";

    public static void Configure(CoordJobOptions job) => (job.Missed, job.Retries) = (MissedOccurrences.All, 100);

    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        // A repeat is spared, so that each process ends the occurrence at which the one before it has died.
        Steps.Listen(step =>
        {
            if (step == deadlyStep && run.Attempt == 1)
            {
                Console.WriteLine($"dies at {step}");
                Process.GetCurrentProcess().Kill();
            }
        });

        Steps.Reach("claimed");
        await using NpgsqlConnection connection = database.CreateConnection();
        bool isNew = await run.CommitOnceAsync(
            connection,
            async (transaction, _) =>
            {
                Steps.Reach("recorded");
                await connection.ExecuteAsync(
                    "INSERT INTO tick VALUES (@Name, coalesce(@Key, ''), @at)",
                    new { run.Name, run.Key, at = run.ScheduledFor.ToUniversalTime() }, transaction);
                Steps.Reach("written");
            },
            cancellationToken);
        Steps.Reach("committed");
        Console.WriteLine($"{(isNew ? "wrote" : "skipped")} '{run.Key}', attempt {run.Attempt}");
    }
}
