using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Znodes;

namespace Orleans.Coord.Grains.Grid;

/// <summary>The sessions of this silo's znode grains in each namespace.</summary>
internal sealed class NamespaceCallers(IGridSilo silo, LocalReplicas root) : IDisposable
{
    private readonly ConcurrentDictionary<string, Lazy<CallerSessions>> _sessions = new();

    /// <summary>Reads <c>NAME:/path</c>. Any other key is a path of the default tree, or an invalid one.</summary>
    public static (string? Name, string Path) Split(string key) =>
        key is [not '/', ..] && key.IndexOf(":/", StringComparison.Ordinal) is > 0 and int colon
            ? (key[..colon], key[(colon + 1)..])
            : (null, key);

    /// <summary>The sessions that a grain uses.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="name">The namespace in its key; null for none.</param>
    /// <param name="ofDefaultTree">Those for a key without one.</param>
    /// <exception cref="ZnodeException">There is no such namespace.</exception>
    public static CallerSessions Of(IGrainContext grain, string? name, CallerSessions ofDefaultTree) => name is null
        ? ofDefaultTree
        : grain.ActivationServices.GetService<NamespaceCallers>()?.Find(name)
            ?? throw ZnodeArguments.Refusal(name, "this silo knows no namespace of that name");

    public void Dispose()
    {
        foreach (string name in _sessions.Keys)
        {
            Forget(name);
        }
    }

    /// <summary>Ends the sessions of a namespace that was deleted.</summary>
    public void Forget(string name)
    {
        if (_sessions.TryRemove(name, out Lazy<CallerSessions>? gone))
        {
            gone.Value.Dispose();
        }
    }

    private CallerSessions? Find(string name) => silo.Knows(name)
        ? _sessions.GetOrAdd(name, static (name, self) => new(() => self.Open(name)), this).Value
        : null;

    private CallerSessions Open(string name)
    {
        var frontend = new CarriedFrontend(silo, name);
        // The member's gateway has the namespace's budgets. These only limit what waits here to be carried.
        var replicas = new LocalReplicas(root.OwnId) { Refusals = root.Refusals, MaxUnreadBytes = 16 << 20 };
        replicas.Add(new LocalReplica(root.OwnId, frontend, frontend, static (_, _) => false));
        return new CallerSessions(replicas);
    }
}
