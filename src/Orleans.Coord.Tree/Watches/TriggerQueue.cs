using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// What an entry has changed, in order, for watches and the history. It is kept until the entry has succeeded, because
/// a one-shot watch must not be spent on a multi that is undone. It refers to znodes, and a path is built only when it
/// is reported. So an entry's triggers take no more room than its znodes.
/// </summary>
internal sealed class TriggerQueue
{
    private readonly List<Trigger> _triggers = [];
    private readonly PathBuilder _paths = new();

    // The path of the entry's first trigger, if it was at hand.
    private byte[] _path = new byte[256];
    private Znode? _known;
    private int _knownLength;

    /// <summary>Adds a trigger. A deleted znode still knows its name and its parent.</summary>
    public void Add(WatchEventType type, Znode node, AclList acl) => _triggers.Add(new Trigger(type, node, acl));

    /// <summary>
    /// Adds a trigger whose path is known. Keeps the path of the entry's first trigger, because most entries have no
    /// more.
    /// </summary>
    public void Add(WatchEventType type, Znode node, AclList acl, ReadOnlySpan<byte> path)
    {
        if (_triggers.Count == 0)
        {
            if (path.Length > _path.Length)
            {
                _path = new byte[2 * path.Length];
            }

            path.CopyTo(_path);
            (_known, _knownLength) = (node, path.Length);
        }

        _triggers.Add(new Trigger(type, node, acl));
    }

    /// <summary>Reports everything to the history and the watches.</summary>
    public void Fire(long zxid, long time, ChangeHistory history, WatchTable watches, ApplyResult result)
    {
        WatchFiring firing = watches.Firing;
        if (watches.Count > 0)
        {
            firing.BeginEntry();
        }

        Znode? unwatched = null;
        int left = _triggers.Count;
        foreach (ref readonly Trigger trigger in CollectionsMarshal.AsSpan(_triggers))
        {
            left--;
            bool isList = trigger.Type == WatchEventType.NodeChildrenChanged;
            if (isList && trigger.Node == unwatched)
            {
                // An entry often changes one list many times.
                continue;
            }

            ReadOnlySpan<byte> path = trigger.Node == _known ? _path.AsSpan(0, _knownLength) : _paths.Of(trigger.Node);
            if (isList)
            {
                // Each change of a list comes with a trigger for the child.
                unwatched = firing.FireChildren(path, trigger.Acl, left / 2, result) ? unwatched : trigger.Node;
            }
            else
            {
                history.Add(zxid, time, trigger.Type, path, trigger.Acl);
                firing.Fire(trigger.Type, path, trigger.Acl, result);
            }
        }

        firing.EndTriggers(result);
    }

    /// <summary>Removes all triggers.</summary>
    public void Clear()
    {
        // Enough for the largest write. New lists of this size would cause full garbage collections.
        const int KeepTriggers = 64 * 1024;
        const int KeepBytes = 64 * 1024;
        if (_triggers.Count == 0)
        {
            return;
        }

        _triggers.Clear();
        _paths.Clear();
        _known = null;
        if (_triggers.Capacity > KeepTriggers)
        {
            _triggers.Capacity = KeepTriggers;
        }

        if (_path.Length > KeepBytes)
        {
            _path = new byte[KeepBytes];
        }
    }

    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Trigger(WatchEventType Type, Znode Node, AclList Acl);
}
