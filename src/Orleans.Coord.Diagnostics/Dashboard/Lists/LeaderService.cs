using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>A leader service, from the records of all processes that have it.</summary>
/// <param name="Name">The name of its class.</param>
/// <param name="Path">Its election, below its application's root.</param>
/// <param name="Candidates">The processes that are not on standby, each with its own record of the service.</param>
internal sealed record LeaderService(string Name, string Path, (string Process, LeaderRecord Record)[] Candidates)
{
    /// <summary>How many processes stand for election.</summary>
    public int Hosts => Candidates.Length;

    /// <summary>The process that leads; null if none does.</summary>
    public string? Host => Array.Find(Candidates, static one => one.Record.Leads).Process;

    /// <summary>Whether it fails in any process.</summary>
    public bool IsFailing => Telling?.IsFailing == true;

    /// <summary>Its last error; null if it has had none.</summary>
    public WorkError? Error => Telling?.Error;

    /// <summary>What is wrong with it, in a sentence; null if nothing is.</summary>
    public string? Problem =>
        Hosts == 0 ? $"The leader service {Name} does not run: all its hosts are on standby." : Telling?.Problem;

    private LeaderRecord? Telling =>
        Candidates.Select(static one => one.Record).MaxBy(static one => (one.IsFailing, one.Error?.At));

    /// <summary>Those of the application with a root.</summary>
    public static async Task<List<LeaderService>> ListAsync(TreeAccess tree, string root) =>
    [
        .. from process in await ProcessList.ReadAsync(tree, root)
           from leader in process.Record.Leaders
           group (Process: process.Record, Leader: leader) by (leader.Service, leader.Path) into all
           select new LeaderService(
               all.Key.Service, all.Key.Path,
               [.. from one in all where !one.Process.Standby select (one.Process.Name, one.Leader)]),
    ];

    /// <summary>Its card among the singletons.</summary>
    /// <param name="election">The path of its election, as the page sees it.</param>
    public JsonObject ToJson(string election) => new()
    {
        ["label"] = Name,
        ["leader"] = true,
        ["path"] = election,
        ["lock"] = election,
        ["hosts"] = Hosts,
        ["host"] = Host,
        ["failing"] = IsFailing,
        ["error"] = Error?.Text,
        ["errorAt"] = Error?.At,
        ["errorHost"] = Error?.Process,
        ["problem"] = Problem,
    };
}
