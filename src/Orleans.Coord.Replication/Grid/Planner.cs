namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// Decides the next changes of the catalog. It keeps no state, so any silo can take over at any time. A move has these
/// steps, and each waits for a report that the one before has happened:
/// <list type="number">
/// <item>A new member is listed as joining, and its silo makes an empty data directory.</item>
/// <item>The directory's incarnation is recorded. The member starts, and the group adds it as a learner.</item>
/// <item>It has caught up. It becomes a voter, and the old member leaves, in one joint change.</item>
/// <item>That change is committed. The old member is struck from the catalog, and its silo deletes the data.</item>
/// </list>
/// </summary>
/// <param name="catalog">The catalog. Write the result only if this is still its newest version.</param>
/// <param name="status">The silos' reports.</param>
/// <param name="gone">The silos that have not answered for so long that their members are rebuilt.</param>
internal sealed class Planner(Catalog catalog, GridStatus status, IReadOnlySet<int> gone)
{
    // Each joining member receives a whole tree, which takes disk and network from the silo's other members.
    private const int MostJoiningOnSilo = 2;

    private readonly List<string> _steps = [];
    private Catalog _catalog = catalog;

    /// <summary>Bugs to plant; for tests only.</summary>
    public GridFaults Faults { get; init; }

    /// <summary>The silos that have left the root group. Their ids may go to new silos.</summary>
    public int[] Removed { get; init; } = [];

    /// <summary>The next catalog, and its changes in words. If there are none, the catalog is the same.</summary>
    public (Catalog Next, IReadOnlyList<string> Steps) Plan()
    {
        foreach (long id in _catalog.Namespaces.Where(IsUpToDate).Select(static space => space.Id).ToArray())
        {
            foreach (int member in _catalog.Find(id)!.Members.Select(static member => member.Id))
            {
                Space space = _catalog.Find(id)!;
                Advance(space, space.Find(member)!);
            }

            Grow(_catalog.Find(id)!);
        }

        foreach (Tombstone ended in _catalog.Tombstones ?? [])
        {
            if (Deletions.TryRelease(_catalog, ended, status, gone) is { } next)
            {
                _catalog = next;
                _steps.Add($"The deleted namespace {ended.Name} has ended, and its name is free");
            }
        }

        foreach (int silo in _catalog.Drained.Intersect(Removed).ToArray())
        {
            _catalog = _catalog with { Drained = [.. _catalog.Drained.Except([silo])] };
            _steps.Add($"The drained silo {silo} has left the cluster");
        }

        if (_catalog.IsRebalancing && !Array.Exists(_catalog.Namespaces, IsBusy))
        {
            Rebalance();
        }

        return (_catalog, _steps);
    }

    /// <summary>
    /// A leader that should hand over, because its silo has at least two leaders more than the silo of another voter.
    /// Null if there is none. Such a transfer costs no member id and copies no data.
    /// </summary>
    public (Space Space, SpaceMember From, SpaceMember To)? NextTransfer()
    {
        ILookup<int?, Space> led = _catalog.Namespaces.ToLookup(space => status.LeaderOf(space)?.Silo);
        return (from space in _catalog.Namespaces
                let leader = status.LeaderOf(space)
                where leader is not null && !space.IsMoving
                from other in space.Members
                let gain = led[leader.Silo].Count() - led[other.Silo].Count()
                where gain >= 2 && status.Serves(space, other) && !_catalog.Drained.Contains(other.Silo)
                orderby gain descending
                select ((Space, SpaceMember, SpaceMember)?)(space, leader, other)).FirstOrDefault();
    }

    // After a restore of the default tree, the catalog may be older than a group. It would give out ids a second time.
    private bool IsUpToDate(Space space) => !(status.GroupOf(space)?.HighestId >= space.NextMember);

    private bool IsBusy(Space space) =>
        status.LeaderOf(space) is not null && (space.IsMoving || status.GroupOf(space) is null);

    private void Advance(Space space, SpaceMember member)
    {
        MemberStatus? report = status.Find(space, member);
        if (member.Role == MemberRole.Leaving)
        {
            // The group can have added only founders, and members whose data were recorded.
            bool wasNeverAdded = member.Incarnation is null && member.Id > space.Size;
            if (wasNeverAdded || status.GroupOf(space)?.Removed.Contains(member.Id) == true
                || (Plants.Built && Faults.HasFlag(GridFaults.StrikeEarly)))
            {
                if (Plants.Built && Faults.HasFlag(GridFaults.ReuseId) && wasNeverAdded)
                {
                    space = space with { NextMember = space.NextMember - (member.Id == space.NextMember - 1 ? 1 : 0) };
                }

                Step(
                    space with { Members = [.. space.Members.Where(other => other != member)] },
                    $"member {member.Id} has left silo {member.Silo}");
            }
        }
        else if (member.Incarnation is null && report?.Incarnation is { } incarnation)
        {
            Step(
                space.With(member with { Incarnation = incarnation }),
                $"member {member.Id} starts on silo {member.Silo}");
        }
        else if (member.Role == MemberRole.Joining)
        {
            AdvanceJoining(space, member, report);
        }
        else if (space.SuccessorOf(member) is null && WhyReplace(space, member, report) is { } reason)
        {
            TryMove(space, member, Placement.Choose(_catalog, status, space, member), reason);
        }
    }

    // A member that fails while it joins stays for the operator to see. Its successor would probably fail too.
    private void AdvanceJoining(Space space, SpaceMember member, MemberStatus? report)
    {
        bool isLost = report?.State == MemberCondition.Lost
            && !(Plants.Built && Faults.HasFlag(GridFaults.AwaitLostJoiner));
        if (gone.Contains(member.Silo) || _catalog.Drained.Contains(member.Silo) || isLost)
        {
            Step(
                space.With(member with { Role = MemberRole.Leaving, Replaces = null }),
                $"member {member.Id} no longer joins, because silo {member.Silo} cannot keep it");
        }
        else if (status.Serves(space, member) && member.Replaces is null)
        {
            Step(space.With(member with { Role = MemberRole.Voter }), $"member {member.Id} has caught up, and votes");
        }
        else if (status.Serves(space, member) && space.Find(member.Replaces ?? 0) is { } old)
        {
            Step(
                space.With(member with { Role = MemberRole.Voter, Replaces = null })
                    .With(old with { Role = MemberRole.Leaving }),
                $"member {member.Id} has caught up, and takes the place of member {old.Id}");
        }
    }

    // A restored namespace begins with one founder, which has the tree. The others join it, and replace nobody.
    private void Grow(Space space)
    {
        int staying = space.Members.Count(static m => m.Role != MemberRole.Leaving && m.Replaces is null);
        if (staying < space.Size && status.GroupOf(space) is not null && status.HasIdFor(space)
            && Placement.Choose(_catalog, status, space, replaced: null) is { } to
            && JoiningOn(to.Id) < MostJoiningOnSilo)
        {
            Step(
                space.WithJoiner(to.Id),
                $"member {space.FreeId} joins on silo {to.Id}, because the restored tree needs {space.Size} copies");
        }
    }

    private string? WhyReplace(Space space, SpaceMember member, MemberStatus? report) =>
        gone.Contains(member.Silo) ? "that silo is gone"
        : report?.State == MemberCondition.Lost ? "its data are lost"
        : report?.State == MemberCondition.Failed ? "it has failed"
        : _catalog.Drained.Contains(member.Silo) && !space.IsMoving ? "that silo is drained"
        : null;

    private bool TryMove(Space space, SpaceMember member, SiloReport? to, string reason)
    {
        // Only a leader can add the new member, and only its report on the group shows that the id is unused.
        if (to is null || status.GroupOf(space) is null || !status.HasIdFor(space)
            || JoiningOn(to.Id) >= MostJoiningOnSilo)
        {
            return false;
        }

        Step(
            space.WithSuccessor(member, to.Id),
            $"member {member.Id} on silo {member.Silo} gets a successor on silo {to.Id}, because {reason}");
        return true;
    }

    private int JoiningOn(int silo) => _catalog.Namespaces.Sum(space => space.Members.Count(
        member => member.Silo == silo && member.Role == MemberRole.Joining && status.LeaderOf(space) is not null
            && status.Find(space, member)?.State != MemberCondition.Failed));

    // One move at a time, from the fullest silo. Each makes the counts more even, so this ends.
    private void Rebalance()
    {
        Dictionary<int, int> counts =
            status.Silos.ToDictionary(static silo => silo.Id, silo => Placement.CountOn(_catalog, silo.Id));
        IEnumerable<(Space Space, SpaceMember Member, SiloReport To)> moves =
            from space in _catalog.Namespaces
            where IsUpToDate(space) && !space.IsMoving
            from member in space.Members
            let silo = status.Find(member.Silo)
            where silo is not null
            from to in status.Silos
            let gain = counts[silo.Id] - counts[to.Id]
            where gain >= 2 && Placement.Refuse(_catalog, status, space, member, to) is null
                && Placement.InZone(status, space, member, to.Zone)
                <= Placement.InZone(status, space, member, silo.Zone)
            orderby gain descending
            select (space, member, to);
        if (!moves.Any(move => TryMove(move.Space, move.Member, move.To, "that evens out the silos")))
        {
            _catalog = _catalog with { IsRebalancing = false };
            _steps.Add("No further move would even out the silos");
        }
    }

    private void Step(Space space, string text)
    {
        _catalog = _catalog.With(space);
        _steps.Add($"In namespace {space.Name}, {text}");
    }
}
