using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Grains.Znodes;

namespace Orleans.Coord.Grains.Grid;

/// <summary>The sessions of this silo's grains in each namespace.</summary>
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
    public static CallerSessions Of(IGrainContext grain, string? name, CallerSessions ofDefaultTree)
    {
        if (name is null)
        {
            return ofDefaultTree;
        }

        NamespaceCallers all = grain.ActivationServices.GetService<NamespaceCallers>() ?? throw ZnodeArguments.Refusal(
            name, "this silo carries no namespaces. That needs a silo with a member and a data directory");
        return all.Find(name) ?? throw ZnodeArguments.Refusal(name, "this silo knows no namespace of that name");
    }

    /// <summary>
    /// Ends a grain whose member has moved to another silo, and returns whether it did. Its running calls finish here,
    /// and Orleans passes later ones on.
    /// </summary>
    public static bool FollowMember(IGrainContext grain)
    {
        bool hasMoved = grain.ActivationServices.GetService<MemberHomes>()?.FindBetter(grain.GrainId) is not null;
        if (hasMoved)
        {
            grain.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "Its member has moved."));
        }

        return hasMoved;
    }

    /// <summary>Does the same as <see cref="Of"/> for a grain that may move between two calls, and moves it.</summary>
    public static CallerSessions ForCall(IGrainContext grain, string? name, CallerSessions ofDefaultTree)
    {
        if (name is not null || grain.GrainInstance is ClientSessionGrain || ofDefaultTree.Replicas.HasFailed)
        {
            FollowMember(grain);
        }

        return Of(grain, name, ofDefaultTree);
    }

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
        var frontend = new CarriedFrontend(() => silo.CarryAsync(name));
        var replicas = new LocalReplicas(root.OwnId)
        {
            FindMember = () => silo.FindServing(name),
            Refusals = root.Refusals,
            // A member has budgets of its own. These only limit what waits here to be carried.
            MaxUnreadBytes = 16 << 20,
        };
        replicas.Add(new LocalReplica(root.OwnId, frontend));
        return new CallerSessions(replicas);
    }
}
