using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// What all callers of one client or data source share at one path, also if each has its own recipe object. It exists
/// only while it has callers.
/// </summary>
/// <typeparam name="TSelf">The derived class.</typeparam>
internal abstract class PathState<TSelf> : IDisposable
    where TSelf : PathState<TSelf>, new()
{
    private static readonly ConditionalWeakTable<object, Dictionary<string, TSelf>> Owners = new();

    private Dictionary<string, TSelf> _paths = null!;
    private string _path = "";
    private int _callers;

    protected Lock Gate { get; } = new();

    /// <summary>Each call needs its own <see cref="Dispose"/>.</summary>
    public static TSelf Join(object owner, string path)
    {
        Dictionary<string, TSelf> paths = Owners.GetValue(owner, static _ => new(StringComparer.Ordinal));
        lock (paths)
        {
            if (!paths.TryGetValue(path, out TSelf? state))
            {
                paths.Add(path, state = new() { _paths = paths, _path = path });
            }

            state._callers++;
            return state;
        }
    }

    public void Dispose()
    {
        lock (_paths)
        {
            if (--_callers == 0)
            {
                _paths.Remove(_path);
            }
        }
    }
}
