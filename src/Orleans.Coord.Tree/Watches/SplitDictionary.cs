using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Values by the hashes of paths. A dictionary grows all at once, and all clients would wait for a large one. So keys
/// beyond the first 16,384 go to many small ones. A secret decides to which, so their order differs between processes.
/// </summary>
internal sealed class SplitDictionary<TValue>
    where TValue : struct
{
    private const int FirstKeys = 1 << 14;
    private const uint OtherParts = 64;

    private readonly Dictionary<ulong, TValue> _first = new(BytesComparer.Instance);
    private Dictionary<ulong, TValue>[] _others = [];

    public int Count { get; private set; }

    private bool HasOthers => Count > _first.Count;

    /// <summary>A key's value; the default if the key is missing.</summary>
    public TValue this[ulong key] =>
        _first.TryGetValue(key, out TValue value) || (HasOthers && PartOf(key).TryGetValue(key, out value))
            ? value
            : default;

    /// <summary>The place of a key's value, valid until the next change. Adds the key if it is missing.</summary>
    public ref TValue GetOrAdd(ulong key)
    {
        bool isInFirst = _first.Count < FirstKeys
            ? !(HasOthers && PartOf(key).ContainsKey(key))
            : _first.ContainsKey(key);
        ref TValue value =
            ref CollectionsMarshal.GetValueRefOrAddDefault(isInFirst ? _first : PartOf(key), key, out bool exists);
        Count += exists ? 0 : 1;
        return ref value;
    }

    public void Remove(ulong key) => Count -= _first.Remove(key) || (HasOthers && PartOf(key).Remove(key)) ? 1 : 0;

    private Dictionary<ulong, TValue> PartOf(ulong key)
    {
        if (_others.Length == 0)
        {
            _others = new Dictionary<ulong, TValue>[OtherParts];
            foreach (ref Dictionary<ulong, TValue> part in _others.AsSpan())
            {
                part = new(BytesComparer.Instance);
            }
        }

        return _others[(uint)BytesComparer.Instance.GetHashCode(key) % OtherParts];
    }
}
