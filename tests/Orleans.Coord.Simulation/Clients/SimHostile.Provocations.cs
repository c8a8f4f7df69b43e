using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <content>
/// For each limit, requests that are sure to reach it once the faults are over. Random attacks reach most limits before
/// that, but a fault may lose the request, or another limit may refuse it first.
/// </content>
internal sealed partial class SimHostile
{
    /// <summary>The limit on the entries that one turn applies.</summary>
    public const string ApplyWork = nameof(ApplyWork);

    /// <summary>The limit on the requests that one turn serves.</summary>
    public const string TurnWork = nameof(TurnWork);

    /// <summary>The statistics of the quota of <see cref="Folder"/>.</summary>
    public const string Statistics = Quota + "/zookeeper_stats";

    // Random attacks leave this folder alone.
    private const string Calm = Folder + "/p";

    private static readonly (string Limit, Action<SimHostile> Provoke)[] _provocations =
    [
        (nameof(CoordLimits.MaxWriteZnodes), hostile => hostile.SetMany(Limits.Znodes + 1, bytes: 0)),
        (nameof(CoordLimits.MaxWriteBytes), hostile => hostile.SetMany(3, (int)Limits.Bytes / 2)),
        (nameof(CoordLimits.MaxWriteJudgements), hostile => hostile.JudgeMany()),
        (nameof(CoordLimits.MaxWriteAclBytes), hostile => hostile.NameManyLists()),
        (nameof(CoordLimits.MaxAclEntries), hostile => hostile.NameLongList()),
        (nameof(CoordLimits.MaxPathBytes), hostile => hostile.Send(OpCode.Create, RequestBody.Create(Long(1), ""))),
        (nameof(CoordLimits.MaxPathNames), hostile => hostile.GoDeep()),
        (nameof(CoordLimits.MaxAclBytes), hostile => hostile.NameLongUser()),
        (nameof(CoordLimits.MaxQuotaBytes), hostile => hostile.WriteLongQuota()),
        (nameof(CoordLimits.MaxChildren), hostile => hostile.Crowd()),
        (nameof(CoordLimits.MaxSessionEphemerals), hostile => hostile.Own()),
        (nameof(CoordLimits.MaxEndZnodes), hostile => hostile.OwnAndLeave()),
        (nameof(CoordLimits.MaxResultBytes), hostile => hostile.Number(times: 10)),
        ("MaxReplyBytes", hostile => hostile.AskForLongReply()),
        ("more watches", hostile => hostile.WatchMany()),
        ("identities", hostile => hostile.NameLongIdentity()),
        ("too many of its watches", hostile => hostile.FireMany()),
        ("replies unread", hostile => hostile.StopReading()),
        (TurnWork, hostile => hostile.ReadMuch(isBetweenWrites: false)),
        (ApplyWork, hostile => hostile.SetOften()),
    ];

    /// <summary>The limits that each run must reach. Each is a part of the reason that its refusal gives.</summary>
    public static IEnumerable<string> AllLimits => _provocations.Select(each => each.Limit);

    private void Provoke(string limit)
    {
        Send(OpCode.Create, RequestBody.Create(Calm, ""));
        Array.Find(_provocations, each => each.Limit == limit).Provoke(this);
    }

    private void SetMany(int count, int bytes) => Send(OpCode.Multi, RequestBody.Multi(
        [.. Enumerable.Repeat((OpCode.SetData, RequestBody.Set(Calm, new string('x', bytes), -1)), count)]));

    private void SetOften()
    {
        for (int i = 0; i < 5 * Limits.Znodes; i++)
        {
            Send(OpCode.SetData, RequestBody.Set(Calm, "", -1));
        }
    }

    private void StopReading()
    {
        _connection!.StopReading();
        ReadMuch(isBetweenWrites: _random.OneIn(2));
    }

    private void JudgeMany()
    {
        LogIn(1);
        Judge([.. Enumerable.Range(0, Limits.Znodes).Select(i => $"{Calm}/judged{i}")]);
    }

    private void NameManyLists()
    {
        LogIn(1);
        NameLists(Calm, Limits.AclEntries - 1);
    }

    private void NameLongList()
    {
        LogIn(1);
        Send(OpCode.Create, RequestBody.WithList(Calm + "/listed", Limits.AclEntries + 1));
    }

    private void NameLongUser()
    {
        LogIn(1);
        Send(OpCode.Create, RequestBody.WithList(Calm + "/listed", entries: 2, Repeat("a", Limits.AclBytes)));
    }

    private void GoDeep()
    {
        for (int names = 1; names < Limits.PathNames; names++)
        {
            Send(OpCode.Create, RequestBody.Create(Calm + Repeat("/y", names), ""));
        }
    }

    // A write below a quota reads its statistics.
    private void WriteLongQuota()
    {
        Send(OpCode.Create, RequestBody.Create(Quota, ""));
        Send(OpCode.Create, RequestBody.Create(Quota + "/zookeeper_limits", ""));
        Send(OpCode.Create, RequestBody.Create(Statistics, ""));
        Send(OpCode.SetData, RequestBody.Set(Statistics, Repeat(",", Limits.QuotaBytes + 1), -1));
        Send(OpCode.SetData, RequestBody.Set(Calm, "a", -1));
        Send(OpCode.SetData, RequestBody.Set(Calm, "", -1));
    }

    private void Own() => Send(OpCode.Multi, Creates(Limits.Znodes, flags: 3, Calm));

    private void OwnAndLeave()
    {
        Own();
        Send(OpCode.CloseSession, []);
    }

    // Each event of the longest path counts twice. Repeats for a parent's children would cost no connection.
    private void FireMany()
    {
        string path = (Calm + "/").PadRight(Limits.PathBytes, 'f');
        Send(OpCode.Create, RequestBody.Create(path, ""));
        Watch(path, recursive: false);
        Send(OpCode.Multi, RequestBody.Multi(
            [.. Enumerable.Repeat((OpCode.SetData, RequestBody.Set(path, "", -1)), Limits.Znodes)]));
    }
}
