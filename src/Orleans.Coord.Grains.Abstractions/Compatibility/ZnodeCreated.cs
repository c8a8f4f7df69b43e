using System.ComponentModel;

namespace Orleans.Coord.Grains;

public sealed partial record ZnodeCreated
{
    [Obsolete("Pass the stat too."), EditorBrowsable(EditorBrowsableState.Never)]
    public ZnodeCreated(string Path, long Zxid)
        : this(Path, Zxid, default)
    {
    }

    [Obsolete("Take the stat too."), EditorBrowsable(EditorBrowsableState.Never)]
    public void Deconstruct(out string Path, out long Zxid) => (Path, Zxid) = (this.Path, this.Zxid);
}
