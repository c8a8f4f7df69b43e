using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree.Tests;

/// <summary>The arena keeps what its cells hold, whoever comes and goes, and has no holes.</summary>
public sealed class CellArenaTests
{
    [Theory]
    [InlineData(1, 300, 4)]
    [InlineData(2, 3_000, CellArena.MaxCellBytes)]
    [InlineData(3, 30_000, 200)]
    public void Cells_keep_their_content_while_others_come_and_go(ulong seed, int most, int largest)
    {
        var random = new SplitMix64(seed);
        var arena = new CellArena();
        var owners = new List<(long Cell, byte[] Content)?>();
        var living = new IndexedSet(new());
        for (int step = 0; step < most * 8; step++)
        {
            // It fills, empties, and fills again.
            bool adds = random.Below(10) < (step / (most * 2) % 2 == 0 ? 8 : 2);
            if (adds && living.Count < most)
            {
                byte[] content = new byte[sizeof(int) + random.Below(largest - 3)];
                content.AsSpan().Fill((byte)random.Next());
                MemoryMarshal.Write(content, owners.Count);
                long cell = arena.Take(content.Length);
                content.CopyTo(arena[cell]);
                living.Add(owners.Count);
                owners.Add((cell, content));
            }
            else if (living.Count > 0)
            {
                int owner = living[random.Below(living.Count)];
                (long cell, byte[] content) = owners[owner]!.Value;
                Assert.Equal(content, arena[cell][..content.Length]);
                living.Remove(owner);
                owners[owner] = null;
                if (arena.Return(cell, content.Length))
                {
                    int moved = MemoryMarshal.Read<int>(arena[cell]);
                    owners[moved] = owners[moved]!.Value with { Cell = cell };
                }
            }
        }

        foreach (int owner in living.ToArray())
        {
            (long cell, byte[] content) = owners[owner]!.Value;
            Assert.Equal(content, arena[cell][..content.Length]);
        }
    }

    [Fact]
    public void Memory_goes_back_whichever_cells_are_left()
    {
        const int Many = 100_000;
        const int CellBytes = 140;
        var arena = new CellArena();
        long[] cells = new long[Many];
        for (int i = 0; i < Many; i++)
        {
            cells[i] = arena.Take(CellBytes);
            MemoryMarshal.Write(arena[cells[i]], i);
        }

        Assert.InRange(arena.Bytes, Many * CellBytes, Many * CellBytes * 1.02);
        // Every hundredth stays: without moving, all pages would.
        for (int i = 0; i < Many; i++)
        {
            if (i % 100 != 0 && arena.Return(cells[i], CellBytes))
            {
                cells[MemoryMarshal.Read<int>(arena[cells[i]])] = cells[i];
            }
        }

        Assert.InRange(arena.Bytes, Many / 100 * CellBytes, (Many / 100 * CellBytes) + (128 * 1024));
        for (int i = 0; i < Many; i += 100)
        {
            Assert.Equal(i, MemoryMarshal.Read<int>(arena[cells[i]]));
        }
    }

    [Fact]
    public void Each_size_has_a_cell_that_wastes_little()
    {
        for (int bytes = 1; bytes <= CellArena.MaxCellBytes; bytes++)
        {
            var arena = new CellArena();
            long first = arena.Take(bytes);
            long second = arena.Take(bytes);
            int taken = arena[first].Length - arena[second].Length;
            Assert.InRange(taken, bytes, Math.Max(bytes + 3, bytes * 9 / 8));
        }
    }
}
