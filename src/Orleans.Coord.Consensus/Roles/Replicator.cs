namespace Orleans.Coord.Consensus;

/// <summary>
/// Copies the leader's log to every follower: Raft paper, section 5.3. It finds out where the logs match, then keeps
/// many messages in flight. A follower that needs trimmed entries gets the snapshot.
/// </summary>
internal sealed class Replicator(RaftCore core, Outbox outbox, SnapshotSender snapshots)
{
    // Each read round has a heartbeat. So a client's syncs can repeat a probe thousands of times a second.
    private const int MostProbeBytes = 16 << 10;

    /// <summary>
    /// Sends every follower the entries that it lacks, as far as flow control allows. Called once per turn.
    /// </summary>
    public void Replicate()
    {
        Invariant.Check(core.Leads);
        Entry[]? shared = null;
        foreach (Progress peer in core.Tracker.Peers)
        {
            // Entries that must be read back from the store go in one message a turn, so that a member that catches up
            // does not delay the others.
            bool readBack;
            do
            {
                readBack = peer.Next < core.Log.WindowFirst;
            }
            while (SendNext(peer, ref shared) && !readBack);
        }
    }

    /// <summary>A follower has stored the entries up to the index.</summary>
    public void Acknowledged(Progress peer, LogIndex index)
    {
        Invariant.Check(index <= core.Log.LastIndex);
        peer.Acknowledged(index);
        core.Tracker.SetMatch(peer.Id, peer.Match);
        bool caughtUp = peer.State != ProgressState.Snapshot || peer.Match >= peer.Snapshot!.Index;
        if (peer.State != ProgressState.Replicate && caughtUp)
        {
            peer.BecomeReplicate();
        }
    }

    /// <summary>
    /// The logs differ at the previous entry: goes back to where they may match (section 5.3, last part).
    /// </summary>
    public void Refused(Progress peer, AppendResponse response)
    {
        bool isStale = response.Index <= peer.Match || response.Index >= peer.Next;
        if (isStale || peer.State == ProgressState.Snapshot)
        {
            return;
        }

        LogIndex match = core.Log.LastNotAbove(response.HintIndex, response.HintTerm);
        LogIndex next = LogIndex.Min(match.Next, response.Index);
        peer.BecomeProbe(next > peer.Match ? next : peer.Match.Next);
    }

    /// <summary>
    /// The follower is alive. If it lacks entries, the leader sends an empty Append that continues after the last entry
    /// sent. If entries were lost, the follower refuses it, and the leader sends them again.
    /// </summary>
    public void Heard(Progress peer)
    {
        peer.IsProbeOut = false;
        if (peer.State != ProgressState.Replicate || peer.Match >= core.Log.LastIndex)
        {
            return;
        }

        if (peer.Next - 1 < core.Log.BaseIndex)
        {
            peer.BecomeProbe(peer.Match.Next);
        }
        else
        {
            Ask(peer);
        }
    }

    /// <summary>The connection to a member broke: what was under way may be lost.</summary>
    public void Unreachable(ReplicaId id)
    {
        Progress? peer = core.PeerOf(id);
        peer?.FollowsLog = false;
        if (peer is { State: ProgressState.Replicate })
        {
            peer.BecomeProbe(peer.Match.Next);
        }
    }

    /// <summary>Sends one Append, if allowed. Returns whether another can follow at once.</summary>
    private bool SendNext(Progress peer, ref Entry[]? shared)
    {
        bool paused = peer.State switch
        {
            ProgressState.Probe => peer.IsProbeOut,
            ProgressState.Replicate => peer.IsFull(core.Options) || Gathers(peer),
            _ => true,
        };
        if (paused)
        {
            return false;
        }

        if (peer.Next - 1 < core.Log.BaseIndex)
        {
            snapshots.Start(peer);
            return false;
        }

        if (peer.Next > core.Log.LastIndex || (peer.State == ProgressState.Probe && peer.Next == peer.TooLargeToProbe))
        {
            if (peer.State == ProgressState.Probe)
            {
                Ask(peer);
            }
            else if (core.Log.Commit > peer.CommitSent)
            {
                SendAppend(peer, default, 0);
            }

            return false;
        }

        Entry[] entries = EntriesFrom(peer.Next, ref shared);
        int bytes = PayloadBytes(entries);
        if (peer.State == ProgressState.Probe && bytes > MostProbeBytes)
        {
            // Each answer to a heartbeat repeats the probe. Copies of large entries would pile up while the follower
            // waits for its disk. So the follower first says where the logs match.
            peer.TooLargeToProbe = peer.Next;
            Ask(peer);
            return false;
        }

        SendAppend(peer, entries, bytes);
        return peer.State == ProgressState.Replicate;
    }

    /// <summary>
    /// Whether new entries wait, to share one Append. While this member still syncs the entries that it sent last, the
    /// follower most likely does too, and could not write more. The first of the two syncs ends the wait, so neither a
    /// slow link nor a slow disk makes it longer. The news of a commit never waits.
    /// </summary>
    private bool Gathers(Progress peer) =>
        peer.InflightMessages > 0 && core.Log.Stable < peer.Next - 1 && peer.CommitSent >= core.Log.Commit
        && peer.InflightBytes < core.Options.MaxAppendBytes;

    /// <summary>
    /// Asks whether the logs match. This names no commit, because a follower does not answer the mere news of one.
    /// </summary>
    private void Ask(Progress peer) => Send(peer, default, default);

    private void SendAppend(Progress peer, ReadOnlyMemory<Entry> entries, int bytes)
    {
        LogIndex previous = peer.Next - 1;
        Send(peer, core.Log.Commit, entries);
        peer.CommitSent = core.Log.Commit;
        if (!entries.IsEmpty)
        {
            peer.Sent(previous + entries.Length, bytes);
        }
    }

    private void Send(Progress peer, LogIndex commit, ReadOnlyMemory<Entry> entries)
    {
        LogIndex previous = peer.Next - 1;
        bool known = core.Log.TryGetTerm(previous, out Term term);
        Invariant.Check(known);
        outbox.Send(new Append(core.Id, peer.Id, core.Term, previous, term, commit, entries));
        peer.IsProbeOut = peer.State == ProgressState.Probe;
    }

    /// <summary>Followers that need the same entries share one array.</summary>
    private Entry[] EntriesFrom(LogIndex from, ref Entry[]? shared)
    {
        if (shared is null || shared[0].Index != from)
        {
            shared = core.Log.Read(from, core.Log.LastIndex, core.Options.MaxAppendBytes).ToArray();
        }

        Invariant.Check(shared.Length > 0);
        return shared;
    }

    private static int PayloadBytes(Entry[] entries)
    {
        int bytes = 0;
        foreach (Entry entry in entries)
        {
            bytes += entry.Payload.Length;
        }

        return bytes;
    }
}
