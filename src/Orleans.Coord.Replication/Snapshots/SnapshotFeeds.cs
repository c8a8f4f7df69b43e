using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Gives the consensus core the pieces of snapshots that it wants for members that are far behind.</summary>
internal sealed class SnapshotFeeds(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, PeerLinks links, ISnapshotStore snapshots)
{
    private readonly Dictionary<ReplicaId, SnapshotFeed> _feeds = [];

    // A member may ask for a piece that is gigabytes away. Its feed then takes many turns to get there.
    private readonly List<SnapshotRead> _wanted = [];

    /// <summary>Whether a feed is still on its way to a piece.</summary>
    public bool WantsTurn => _wanted.Count > 0;

    /// <summary>Takes new requests, and works on all that are open.</summary>
    public void Supply(SnapshotRead[] reads)
    {
        foreach (SnapshotRead read in reads)
        {
            _wanted.RemoveAll(older => older.To == read.To);
            _wanted.Add(read);
        }

        if (WantsTurn && _wanted.RemoveAll(TryAnswer) > 0)
        {
            raftWork.IsPending = true;
        }
    }

    public void CloseUnlessLeading()
    {
        if (raft.Leads() || _feeds.Count == 0)
        {
            return;
        }

        _wanted.Clear();
        Array.ForEach([.. _feeds.Keys], Close);
    }

    private bool TryAnswer(SnapshotRead read)
    {
        try
        {
            SnapshotFeed feed = FeedFor(read);
            if (feed.TryMoveTo(read.Offset))
            {
                raft.SupplySnapshotChunk(read, feed.Chunk, feed.IsLast);
                return true;
            }

            if (feed.MayReach(read.Offset))
            {
                return false;
            }

            links.Blame(read.To, $"it asked for a piece of a snapshot at {read.Offset}, where none begins");
        }
        catch (IOException e) when (e is not StorageException || snapshots.Latest?.Index != read.Snapshot.Index)
        {
            // No descriptor is left, or it was deleted for a newer one. The core starts over. If the newest one is
            // damaged, the replica stops instead, as with a damaged log. Its next start skips and names the file.
        }

        Close(read.To);
        raft.SnapshotUnavailable(read.To);
        return true;
    }

    private SnapshotFeed FeedFor(SnapshotRead read)
    {
        if (_feeds.TryGetValue(read.To, out SnapshotFeed? feed)
            && feed.Index == read.Snapshot.Index && feed.MayReach(read.Offset))
        {
            return feed;
        }

        Close(read.To);
        return _feeds[read.To] = new SnapshotFeed(
            read.Snapshot.Index, snapshots.ReadChunks(read.Snapshot).GetEnumerator(),
            options.Raft.SnapshotChunkBytes);
    }

    private void Close(ReplicaId member)
    {
        if (_feeds.Remove(member, out SnapshotFeed? feed))
        {
            feed.Dispose();
        }
    }
}
