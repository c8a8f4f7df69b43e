using System.Globalization;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Simulation;

/// <summary>
/// The operator, who is a client like others besides: members are added, promoted, demoted, removed and replaced, one
/// request after the other. It never asks for a group that those who have lost their disks could stop.
/// </summary>
internal sealed class ClientOperator(SimClient client)
{
    /// <summary>The number of the answer to its credentials.</summary>
    public const int AuthXid = -4;

    private const int MaxMembers = 6;
    private const int LeaderKnowsMs = 1500;
    private long _operatesNotBeforeUs;

    /// <summary>No request of it is under way, and none that is lost can take effect any more.</summary>
    public bool AsksNothing => client.IsServed && !client.IsAsking(OpCode.Reconfig);

    // A silo with an empty disk asks at once.
    private bool IsReplacing => client.World.Options.ReturnsIds && !client.World.IsHealed
        && client.World.Model.Ensemble.Ids.Any(id => client.World.Members[id - 1].IsGone);

    /// <summary>Asks for nothing before the leader must have noticed who is gone.</summary>
    public void WaitForLeaderToKnow() => _operatesNotBeforeUs = client.NowUs + (LeaderKnowsMs * 1000L);

    /// <summary>Shows its credentials on a new connection.</summary>
    public void Begin() => client.Frame(AuthXid, OpCode.Auth, RequestBody.Auth("digest", SimOptions.SuperUser));

    /// <summary>Asks for a change now and then. Returns whether it has.</summary>
    public bool Work()
    {
        bool due = AsksNothing && (client.NowUs >= _operatesNotBeforeUs || IsReplacing)
            && !client.World.Model.Ensemble.IsEmpty
            && (client.World.IsHealed || client.Random.OneIn(client.World.Options.ReturnsIds ? 2 : 8));
        if (!due || Change() is not { } change)
        {
            return false;
        }

        ModelEnsemble ensemble = client.World.Model.Ensemble;
        if (!ensemble.After(change.Joining, change.Leaving, 0).Survives(client.World.IsSpoilt))
        {
            return false;
        }

        // Named after the configuration that it was thought out for, so that no two changes add up to a third.
        byte[] body = RequestBody.Reconfig(change.Joining, change.Leaving, ensemble.Version);
        client.Send(OpCode.Reconfig, body, ModelEnsemble.Path);
        return true;
    }

    private (string Joining, string Leaving)? Change()
    {
        ModelEnsemble ensemble = client.World.Model.Ensemble;
        int one = client.Random.PickOf([.. ensemble.Ids]);
        int lost = ensemble.Ids.FirstOrDefault(id => client.World.Members[id - 1].IsGone);
        if (client.World.IsHealed)
        {
            return lost != 0 ? ("", Text(lost)) : null;
        }

        int spare = ensemble.Ids.Count < MaxMembers ? Spare() : 0;
        if (IsReplacing || (client.World.Options.ReturnsIds && client.Random.OneIn(2)))
        {
            return spare != 0 ? (SimOptions.LineOf(spare), Text(lost != 0 ? lost : one)) : null;
        }

        return client.Random.Below(6) switch
        {
            0 or 1 when spare != 0 => (SimOptions.LineOf(spare, observer: client.Random.OneIn(3)), ""),
            2 when spare != 0 => (SimOptions.LineOf(spare), Text(lost != 0 ? lost : one)),
            3 => (SimOptions.LineOf(one, observer: ensemble.IsVoter(one)), ""),
            4 => (SimOptions.LineOf(Math.Max(1, one - 1)), ""),
            _ => ("", Text(one)),
        };
    }

    // One that waits already, or a new one; not while another process goes under a member's id, which whoever is new
    // would take for the member itself: a member that lost its disk is removed first.
    private int Spare()
    {
        SimMember? waiting = client.World.Members.Find(
            m => !client.World.Model.Ensemble.Has(m.Id) && !client.World.Model.Ensemble.WasRemoved(m.Id));
        bool mistakable = client.World.Members.Exists(
            m => m.IsHaunted && !client.World.Model.Ensemble.WasRemoved(m.Id));
        if (!mistakable && waiting is null && client.World.KnowsReturningIds
            && client.World.Model.Ensemble is { Removed.Count: > 0 } ensemble
            && (client.World.Members.Count >= ReturningIds.Ids || client.Random.OneIn(2)))
        {
            // Any removed id, even if the group still needs its former holder. The leader must refuse that.
            return ensemble.NumberOf(client.Random.PickOf([.. ensemble.Removed.Order()])) + byte.MaxValue;
        }

        return mistakable || (waiting is null && client.World.Members.Count == SimOptions.MaxIds) ? 0
            : (waiting ?? client.World.AddWaiting()).Id;
    }

    private static string Text(int id) => id.ToString(CultureInfo.InvariantCulture);
}
