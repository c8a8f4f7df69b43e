namespace Orleans.Coord.Grains;

/// <summary>
/// One stream of changes. The key is a new one for each stream. It is a grain of its own because
/// an <see cref="IZnodeGrain"/> may run on many silos, and the calls that carry a stream must reach the same one. It
/// lives on the silo that the first call reaches, or on one with a member of the namespace that extends its key. It
/// holds only the stream, so a broken stream continues through another grain. Applications use
/// <see cref="ZnodeWatch.WatchAsync"/>.
/// </summary>
[Alias("coord.IZnodeWatchGrain")]
public interface IZnodeWatchGrain : IGrainWithGuidKey
{
    /// <summary>The changes after a zxid, in order. The sequence does not end.</summary>
    /// <param name="path">The znode, which need not exist.</param>
    /// <param name="scope">How far to watch.</param>
    /// <param name="since">The newest zxid whose changes the caller has.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="ZnodeHistoryLostException">Some of these changes are no longer known.</exception>
    /// <exception cref="ReplicaRefusedException">The silo's replica does not serve now; ask another silo.</exception>
    [Alias("Read")]
    IAsyncEnumerable<ZnodeChanges> ReadAsync(
        string path, ZnodeScope scope, long since, CancellationToken cancellationToken = default);
}

/// <summary>How far a watch reaches. The values are ZooKeeper's.</summary>
public enum ZnodeScope
{
    /// <summary>The znode itself, and the creation and deletion of its children.</summary>
    Znode = 0,

    /// <summary>The znode and all below it.</summary>
    Subtree = 1,
}

/// <summary>One change of a znode.</summary>
/// <param name="Type">Created, deleted, or data written.</param>
/// <param name="Path">The znode.</param>
/// <param name="Zxid">The write's zxid. Several changes of one write share it.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeChange")]
public sealed record ZnodeChange(
    [property: Id(0)] WatchEventType Type, [property: Id(1)] string Path, [property: Id(2)] long Zxid);

/// <summary>Some changes. An empty list shows that the stream is alive.</summary>
/// <param name="Changes">In the order of their zxids. Changes of one write stay together.</param>
/// <param name="UpTo">There are no other changes up to this zxid. A broken stream continues from here.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeChanges")]
public sealed record ZnodeChanges([property: Id(0)] ZnodeChange[] Changes, [property: Id(1)] long UpTo);
