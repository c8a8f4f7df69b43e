using System.ComponentModel;

namespace Orleans.Coord.Grains;

// Clients that were built with an earlier release send these aliases. The methods have bodies, so that a class which
// implements the interface, such as a fake in a test, needs no change.
public partial interface IZnodeGrain
{
    [Alias("Create")]
    [Obsolete("Pass a ZnodeCreateMode."), EditorBrowsable(EditorBrowsableState.Never)]
    Task<ZnodeCreated> CreateAsync([Immutable] byte[] data, bool sequential) =>
        CreateAsync(data, sequential ? ZnodeCreateMode.PersistentSequential : ZnodeCreateMode.Persistent);

    [Alias("Set")]
    [Obsolete("Use SetAsync; the zxid is the Mzxid of its result."), EditorBrowsable(EditorBrowsableState.Never)]
    async Task<long> SetAndGetZxidAsync([Immutable] byte[] data, int version = -1) =>
        (await SetAsync(data, version).ConfigureAwait(true)).Mzxid;
}
