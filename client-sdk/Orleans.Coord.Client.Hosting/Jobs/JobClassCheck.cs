using System.Text;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Keeps two classes from sharing a job by accident, as two applications with a class <c>Cleanup</c> would. They would
/// share one election, so only one of them would run. The first class writes its name into a child of the job's znode.
/// </summary>
internal static class JobClassCheck
{
    private const string Separator = " runs ";

    /// <summary>A host's name in the job's election.</summary>
    public static string CandidateOf(string runner, JobSchedule job) => runner + Separator + job.Class;

    /// <summary>Gives the job to this class, unless another has it.</summary>
    /// <exception cref="OptionsValidationException">Another class has it, and this one has no <c>Name</c>.</exception>
    public static async Task RunAsync(CoordClient client, JobSchedule job, CancellationToken cancellationToken)
    {
        var record = new CoordValue(client, job.Path + "/class");
        string? owner;
        while ((owner = (await record.GetAsync(cancellationToken).ConfigureAwait(false))?.GetText()) is null)
        {
            // A job that runs without this record belongs to the class that runs it.
            LockContender? leader = await new CoordElection(client, job.RunnersPath, "")
                .GetLeaderAsync(cancellationToken).ConfigureAwait(false);
            string first = leader?.Identifier.Split(Separator, 2) is [_, var running] ? running : job.Class;
            await record.TrySetAsync(Encoding.UTF8.GetBytes(first), expected: null, cancellationToken)
                .ConfigureAwait(false);
        }

        if (owner != job.Class && job.Options.Name is null)
        {
            throw JobSchedule.Invalid(
                job.Name,
                $"It belongs to the class {owner}, and this is {job.Class}. If they are different jobs, give this one "
                + "another Name in its options. If the class was moved, or both share the job on purpose, set Name to "
                + $"\"{job.Name}\"");
        }
    }
}
