using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>The original answer to a numbered write.</summary>
/// <param name="Number">The client's number for it, from 1.</param>
/// <param name="Zxid">The entry that ran it.</param>
/// <param name="Code">The reply's code.</param>
/// <param name="Body">The reply's body; empty unless the code is 0.</param>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct KeptResult(long Number, long Zxid, CoordErrorCode Code, byte[] Body);

/// <summary>A session's kept results, as a snapshot stores them.</summary>
internal sealed record KeptState(long Lowest, long Last, KeptResult[] Results);

/// <summary>
/// The answers that a session's client may not have seen yet. A write that is sent again gets its original answer from
/// here instead of running twice. This is part of the replicated state.
/// </summary>
internal sealed class KeptResults
{
    private const int BytesPerResult = 64;
    private const int FewResults = 64;

    // Each keeps its hash, because one tiny write can drop megabytes of them.
    private Queue<(KeptResult Result, ulong Hash)> _results;
    private ulong _sum;
    private int _bytes;

    public KeptResults()
        : this(new KeptState(1, 0, []))
    {
    }

    public KeptResults(KeptState state)
    {
        Lowest = state.Lowest;
        Last = state.Last;
        _results = new(state.Results.Length);
        foreach (KeptResult result in state.Results)
        {
            Keep(result);
        }
    }

    /// <summary>The client has seen the answers to all lower numbers.</summary>
    public long Lowest { get; private set; }

    /// <summary>The highest number that ran.</summary>
    public long Last { get; private set; }

    public bool IsFull =>
        _bytes >= CoordLimits.MaxSessionResultBytes || _results.Count >= CoordLimits.MaxSessionResults;

    /// <summary>About how many bytes they take.</summary>
    public long Weight => _bytes + ((long)_results.Count * BytesPerResult);

    public ulong Digest => TreeHash.Step(_sum, (ulong)Lowest, (ulong)Last);

    /// <summary>Their weight once the client has seen the answers to all lower numbers.</summary>
    public long WeightFrom(long lowest)
    {
        long weight = Weight;
        foreach ((KeptResult result, _) in _results)
        {
            if (result.Number >= lowest)
            {
                break;
            }

            weight -= result.Body.Length + BytesPerResult;
        }

        return weight;
    }

    /// <summary>Drops what the client has seen.</summary>
    public void Forget(long lowest)
    {
        Lowest = Math.Max(Lowest, lowest);
        while (_results.TryPeek(out (KeptResult Result, ulong Hash) oldest) && oldest.Result.Number < Lowest)
        {
            _results.Dequeue();
            _sum -= oldest.Hash;
            _bytes -= oldest.Result.Body.Length;
        }

        // No limit counts empty places, so a long queue shrinks. A short one stays, because it soon fills again.
        if (_results.EnsureCapacity(0) > Math.Max(FewResults, _results.Count * 5 / 2))
        {
            // Without some room, the next result would double it again.
            Queue<(KeptResult, ulong)> old = _results;
            _results = new(old.Count * 3 / 2);
            foreach ((KeptResult, ulong) kept in old)
            {
                _results.Enqueue(kept);
            }
        }
    }

    public void Keep(in KeptResult result)
    {
        ulong hash = HashOf(result);
        _results.Enqueue((result, hash));
        Last = Math.Max(Last, result.Number);
        _sum += hash;
        _bytes += result.Body.Length;
    }

    public bool TryFind(long number, [MaybeNullWhen(false)] out KeptResult found)
    {
        foreach ((KeptResult result, _) in _results)
        {
            if (result.Number == number)
            {
                found = result;
                return true;
            }
        }

        found = default;
        return false;
    }

    public KeptState Save() => new(Lowest, Last, [.. _results.Select(static kept => kept.Result)]);

    private static ulong HashOf(in KeptResult result) => TreeHash.Step(
        TreeHash.Bytes(result.Body, (ulong)result.Number), (ulong)result.Zxid, (ulong)(long)result.Code);
}
