using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Handles the access control lists in writes: setACL, and the list of a new znode.</summary>
internal sealed class AclWrites(TreeCore core)
{
    private readonly JuteWriter _acl = new();

    // The list that was resolved last: as it was requested, what it became, and in which entry.
    private readonly JuteWriter _requested = new();
    private (AclList List, long Entry) _last;

    /// <summary>Runs setACL, with ZooKeeper's order of checks.</summary>
    public CoordErrorCode SetAcl(in Command command, in SetAclRequest request, bool malformed, JuteWriter body)
    {
        if (malformed)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (!ZnodePath.IsValid(request.Path))
        {
            return CoordErrorCode.BadArguments;
        }

        CoordErrorCode code = Resolve(request.Acl, command.Identities, out AclList acl);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        if (core.Tree.Find(request.Path) is not { } node)
        {
            return CoordErrorCode.NoNode;
        }

        code = core.Judge(node.Acl, Permissions.Admin, command.Identities);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        int aversion = node.Fields.Aversion;
        if (!ZnodeWrites.IsExpected(request.Version, aversion))
        {
            return CoordErrorCode.BadVersion;
        }

        core.Tree.SetAcl(node, acl, ZnodeWrites.NextVersion(aversion));
        body.WriteStat(node.ToStat());
        return CoordErrorCode.Ok;
    }

    /// <summary>
    /// Validates a requested list and finds its shared copy. For the usual list, and for the same list as
    /// before in this entry, this costs one comparison.
    /// </summary>
    public CoordErrorCode Resolve(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> identities, out AclList acl)
    {
        acl = core.Tree.Acls.Open;
        if (encoded.SequenceEqual(acl.Encoded))
        {
            return CoordErrorCode.Ok;
        }

        if (_last.Entry == core.LastApplied && encoded.SequenceEqual(_requested.Written))
        {
            acl = _last.List;
            return CoordErrorCode.Ok;
        }

        _acl.Clear();
        CoordErrorCode code = AclRules.Resolve(encoded, identities, core.Budget, _acl);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        // A few bytes of `auth` may become a list of many kilobytes.
        if (!core.Budget.TryNameList(AclList.BytesOf(_acl.Written)))
        {
            return CoordErrorCode.BadArguments;
        }

        acl = core.Tree.Acls.Intern(_acl.Written);
        _requested.Clear(CoordLimits.MaxAclBytes);
        _requested.WriteRaw(encoded);
        _last = (acl, core.LastApplied);
        return CoordErrorCode.Ok;
    }
}
