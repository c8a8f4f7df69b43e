using System.Globalization;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Runs create, create2, createContainer and createTTL, with ZooKeeper's order of checks.</summary>
internal sealed class ZnodeCreation(TreeCore core, Quotas quotas, AclWrites acls)
{
    private readonly JuteWriter _path = new();

    /// <summary>The path of the newest znode, with its suffix if it has one.</summary>
    public ReadOnlySpan<byte> Path => _path.Written;

    /// <summary>Runs one of these requests.</summary>
    public CoordErrorCode Create(in Command command, in CreateRequest request, bool malformed, JuteWriter body)
    {
        if (malformed)
        {
            return CoordErrorCode.MarshallingError;
        }

        CoordErrorCode code = CreateMode.Resolve(request, inMulti: false, command.Options, out CreateMode mode);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        code = CreateZnode(command, request, mode, out Znode? node);
        if (code == CoordErrorCode.Ok)
        {
            body.WriteBuffer(_path.Written);
            if (request.Op != OpCode.Create)
            {
                body.WriteStat(node!.Value.ToStat());
            }
        }

        return code;
    }

    /// <summary>Creates the znode; <see cref="Path"/> then has its path.</summary>
    public CoordErrorCode CreateZnode(
        in Command command, in CreateRequest request, CreateMode mode, out Znode? node)
    {
        node = null;
        if (mode.Kind == ZnodeKind.Ephemeral && command.SessionId == 0)
        {
            return CoordErrorCode.SessionExpired;
        }

        if (request.PathIsNull)
        {
            return CoordErrorCode.MarshallingError;
        }

        int slash = request.Path.LastIndexOf((byte)'/');
        if (slash < 0 || request.Path.Contains((byte)0))
        {
            return CoordErrorCode.BadArguments;
        }

        CoordErrorCode code = acls.Resolve(request.Acl, command.Identities, out AclList acl);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        if (core.Tree.Find(request.Path[..slash]) is not { } parent)
        {
            return CoordErrorCode.NoNode;
        }

        code = core.Judge(parent.Acl, Permissions.Create, command.Identities);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        BuildPath(request.Path, mode.Sequential, parent);
        code = CheckPlace(command, request, mode.Kind, parent);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        long owner = mode.Kind switch
        {
            ZnodeKind.Ephemeral => command.SessionId,
            ZnodeKind.Ttl => request.TtlMs,
            _ => 0,
        };
        var data = new ZnodeData(request.Data, request.DataIsNull);
        ReadOnlySpan<byte> path = _path.Written;
        Znode created = core.Tree.Create(parent, ZnodePath.Name(path), data, acl, mode.Kind, owner, core.Now);
        node = created;
        quotas.BeginStatistics(created, path);
        quotas.Account(path, request.Data.Length, 1);
        core.Triggers.Add(WatchEventType.NodeCreated, created, acl, path);
        core.Trigger(WatchEventType.NodeChildrenChanged, parent);
        return CoordErrorCode.Ok;
    }

    /// <summary>Whether a znode may be created at <c>_path</c>.</summary>
    private CoordErrorCode CheckPlace(in Command command, in CreateRequest request, ZnodeKind kind, Znode parent)
    {
        ReadOnlySpan<byte> path = _path.Written;
        if (!ZnodePath.IsValid(path) || IsTooLong(path))
        {
            return CoordErrorCode.BadArguments;
        }

        bool isRoot = path.Length == 1;
        if (isRoot || path.SequenceEqual(VirtualNodes.AboutPath) || parent.FindChild(ZnodePath.Name(path)) is not null)
        {
            return CoordErrorCode.NodeExists;
        }

        if (parent.Kind == ZnodeKind.Ephemeral)
        {
            return CoordErrorCode.NoChildrenForEphemerals;
        }

        CoordErrorCode code = quotas.Check(command.Options, path, request.Data.Length, 1);
        return code != CoordErrorCode.Ok ? code
            : HasTooMany(command.SessionId, kind, parent) ? CoordErrorCode.QuotaExceeded
            : core.Budget.TryChange(core.Budget.WeightOf(path), path.Length) ? CoordErrorCode.Ok
            : CoordErrorCode.BadArguments;
    }

    private bool IsTooLong(ReadOnlySpan<byte> path)
    {
        EntryLimits limits = core.Budget.Limits;
        if (path.Length > limits.PathBytes
            || (path.Length / 2 > limits.PathNames && path.Count((byte)'/') > limits.PathNames))
        {
            core.Budget.Refusal = path.Length > limits.PathBytes ? WriteRefusals.LongPath : WriteRefusals.DeepPath;
            return true;
        }

        return false;
    }

    private bool HasTooMany(long sessionId, ZnodeKind kind, Znode parent)
    {
        EntryLimits limits = core.Budget.Limits;
        bool isFull = parent.ChildCount >= limits.Children;
        if (isFull
            || (kind == ZnodeKind.Ephemeral && core.Tree.EphemeralsOf(sessionId)?.Count >= limits.SessionEphemerals))
        {
            core.Budget.Refusal = isFull ? WriteRefusals.Children : WriteRefusals.Ephemerals;
            return true;
        }

        return false;
    }

    /// <summary>
    /// The suffix counts the children ever created, so it never repeats. Its format is Java's <c>%010d</c>.
    /// </summary>
    private void BuildPath(ReadOnlySpan<byte> requested, bool sequential, Znode parent)
    {
        const int MaxDigits = 11;
        _path.Clear();
        _path.WriteRaw(requested);
        if (sequential)
        {
            Span<byte> digits = stackalloc byte[MaxDigits];
            int number = parent.CreatedChildren;
            number = Plants.Built && core.Has(TreeFaults.ReuseSequence) ? parent.ChildCount : number;
            string format = number < 0 ? "D9" : "D10";
            bool fits = number.TryFormat(digits, out int length, format, NumberFormatInfo.InvariantInfo);
            Invariant.Check(fits && length >= CoordLimits.SequenceDigits);
            _path.WriteRaw(digits[..length]);
        }
    }
}
