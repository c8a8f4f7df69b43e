using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The znodes that a restore has given to their parents, but not yet put into the parents' tables. This fills one table
/// after the other. In the snapshot's order, nearly each znode would go to another table, and the processor would wait
/// for its memory.
/// </summary>
internal sealed class AdoptedChildren
{
    private Child[] _all = new Child[16];
    private int _count;
    private int _lastTable;

    private readonly record struct Child(int Table, int Slot, ulong PathHash);

    /// <summary>Makes space for a number of znodes.</summary>
    public void Reserve(int count) => Array.Resize(ref _all, Math.Max(count, _all.Length));

    /// <summary>A parent has adopted a znode.</summary>
    /// <param name="table">The number of the parent's table.</param>
    /// <param name="slot">The znode.</param>
    /// <param name="pathHash">The hash of its path.</param>
    public void Add(int table, int slot, ulong pathHash)
    {
        if (_count == _all.Length)
        {
            Reserve(2 * _count);
        }

        _all[_count++] = new Child(table, slot, pathHash);
        _lastTable = Math.Max(_lastTable, table);
    }

    /// <summary>Puts all into their tables. Returns false if two have the same path.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool TryFill(Numbered<ChildTable> tables)
    {
        int[] counts = new int[_lastTable + 1];
        ReadOnlySpan<Child> all = _all.AsSpan(0, _count);
        foreach (ref readonly Child child in all)
        {
            counts[child.Table]++;
        }

        foreach (Child child in InOrderOfTables(all, counts))
        {
            ChildTable table = tables[child.Table]!;
            if (table.Count == 0)
            {
                table.Reserve(counts[child.Table]);
            }

            if (!table.TryAdd(child.Slot, child.PathHash))
            {
                return false;
            }
        }

        SumUp(tables);
        return true;
    }

    // So far each table counts only its own children, because a walk to the root for each znode can take seconds.
    // A new tree makes a parent's table first, so that one has the lower number.
    private void SumUp(Numbered<ChildTable> tables)
    {
        for (int number = _lastTable; number > 0; number--)
        {
            if (tables[number] is { Above: { } above } table)
            {
                above.PathBytesBelow += table.PathBytesBelow;
                above.NamesBelow += table.NamesBelow;
                above.Below += table.Below;
                above.BytesBelow += table.BytesBelow;
            }
        }
    }

    // A counting sort. Children of one table stay in their order.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static Child[] InOrderOfTables(ReadOnlySpan<Child> all, int[] counts)
    {
        int[] next = new int[counts.Length];
        for (int table = 1; table < counts.Length; table++)
        {
            next[table] = next[table - 1] + counts[table - 1];
        }

        var sorted = new Child[all.Length];
        foreach (ref readonly Child child in all)
        {
            sorted[next[child.Table]++] = child;
        }

        return sorted;
    }
}
