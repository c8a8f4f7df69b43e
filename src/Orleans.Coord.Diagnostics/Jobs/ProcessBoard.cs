using System.Text.Json;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>A process that has jobs, singletons, leader services, or a silo and the dashboard.</summary>
/// <param name="Id">Its name among the hosts of jobs and of plain singletons.</param>
/// <param name="Session">The session that has its record, and its locks.</param>
/// <param name="Record">What it tells about itself.</param>
internal sealed record ProcessReport(string Id, long Session, ProcessRecord Record)
{
    /// <summary>What is wrong in it, in sentences.</summary>
    public IEnumerable<string> Problems => Record.Standby ? [] :
        Record.Leaders.Select(static leader => leader.Problem).Prepend(Record.ClockProblem).OfType<string>();

    /// <summary>The process for programs and for the page.</summary>
    public JsonObject ToJson()
    {
        JsonObject json = JsonSerializer.SerializeToNode(Record, WorkJson.Default.ProcessRecord)!.AsObject();
        (json["id"], json["session"]) = (Id, $"0x{Session:x}");
        return json;
    }
}

/// <summary>
/// Reads an application's processes: their names, their standby, their work and their leader services.
/// </summary>
internal sealed class ProcessBoard(TreeAccess tree)
{
    /// <summary>The processes of the application with a root, sorted by name. Those of 0.6.0 have no record.</summary>
    public async Task<List<ProcessReport>> ListAsync(string root)
    {
        string folder = Znodes.Under(root, ProcessRecord.Parent);
        List<ProcessReport> all = [];
        IReadOnlyList<string> ids = await tree.NamesAsync(folder);
        await foreach (ReadResult read in tree.ReadManyAsync(ids.Select(id => Znodes.Join(folder, id))))
        {
            if (read is DataResult { Node: var node } && ProcessRecord.Parse(node.Data.Span) is { } record)
            {
                all.Add(new(Znodes.Name(read.Path), node.Stat.EphemeralOwner, record));
            }
        }

        return [.. all.OrderBy(static one => one.Record.Name, StringComparer.Ordinal)];
    }
}
