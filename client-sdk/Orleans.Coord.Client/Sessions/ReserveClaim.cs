using System.Runtime.CompilerServices;
using Orleans.Coord.Jute;

[assembly: InternalsVisibleTo("Orleans.Coord.Client.Hosting")]
[assembly: InternalsVisibleTo("Orleans.Coord.Clustering")]

namespace Orleans.Coord.Client;

/// <summary>
/// Which writes of a client ask for the servers' reserve. A claim names a subtree, because an application writes its
/// own data through the same client, in transactions that a singleton's or a job's lock guards.
/// </summary>
/// <param name="Level">How much of the reserve they may use.</param>
/// <param name="Subtree">The znodes that they change, as the server knows them.</param>
internal sealed record ReserveClaim(ReserveLevel Level, string Subtree)
{
    /// <summary>What a request claims.</summary>
    /// <param name="code">Its operation.</param>
    /// <param name="path">Its path, as the server knows it.</param>
    public ReserveLevel LevelOf(OpCode code, string? path) =>
        Operation.Of(code).Kind == OperationKind.Write && path is not null && Covers(code, path)
            ? Level
            : ReserveLevel.None;

    /// <summary>What a transaction claims.</summary>
    public ReserveLevel LevelOf(MultiOperation multi)
    {
        (OpCode Code, string Path)[] others =
        [
            .. from step in multi.Steps
               let path = multi.Root.Join(step.Path)
               where step.Code != OpCode.Check && !Covers(step.Code, path)
               select (step.Code, path),
        ];
        return others switch
        {
            [] => Level,
            // A singleton's state is the parent of its lock.
            [(OpCode.SetData, var set)] when set == Subtree[..Subtree.LastIndexOf('/')] => ReserveLevel.State,
            _ => ReserveLevel.None,
        };
    }

    private static bool IsWithin(string path, string top) => top == "/"
        || (path.StartsWith(top, StringComparison.Ordinal) && (path.Length == top.Length || path[top.Length] == '/'));

    // The subtree's ancestors may be missing too.
    private bool Covers(OpCode code, string path) =>
        IsWithin(path, Subtree) || (Operation.Of(code).Creates && IsWithin(Subtree, path));
}
