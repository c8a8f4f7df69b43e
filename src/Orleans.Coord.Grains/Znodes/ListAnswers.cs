using System.Runtime.CompilerServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>
/// Turns lists into objects, if there is room for them. A short name takes seven times as much memory as in the
/// replica's reply, so the limits on replies are not enough.
/// </summary>
internal sealed class ListAnswers(LocalReplicas replicas)
{
    // An empty string, and its place in an array.
    private const int TextBytes = 32;
    private const int PauseMs = 20;

    // Lists that found no room are read again, one at a time. If they kept their replies, they would block each other.
    // Each entry is the memory that one of them needs. This is the lock too.
    private readonly List<StrongBox<long>> _waiting = [];
    private bool _isReading;

    /// <summary>How long a list waits for room. A sent answer counts until .NET has collected it.</summary>
    public int PatienceMs { get; init; } = 20_000;

    private UnsentAnswers Unsent => replicas.Unsent;

    /// <summary>The memory for the strings of a reply that begins with a list of texts.</summary>
    public static long SizeOfTexts(Answer answer)
    {
        var reader = new JuteReader(answer.Body.Span);
        return SkipTexts(ref reader);
    }

    /// <summary>Skips a list of texts, and returns the memory that it would take as strings.</summary>
    public static long SkipTexts(ref JuteReader reader)
    {
        long bytes = 0;
        for (int left = reader.ReadCount(sizeof(int)); left > 0; left--)
        {
            bytes += TextBytes + (sizeof(char) * reader.ReadBuffer().Length);
        }

        return bytes;
    }

    /// <summary>Reads a list and decodes it. Its objects count until Orleans has sent them.</summary>
    /// <param name="path">What errors name.</param>
    /// <param name="ask">Asks the replica. This may run several times.</param>
    /// <param name="sizeOf">Returns the memory for a reply's objects.</param>
    /// <param name="decode">Makes these objects.</param>
    /// <param name="callBytes">The memory of the call's arguments.</param>
    /// <exception cref="ZnodeException">The replica has refused the read, or its objects have no room.</exception>
    public async Task<T> ReadAsync<T>(
        string path, Func<Task<Answer>> ask, Func<Answer, long> sizeOf, Func<Answer, T> decode, long callBytes = 0)
        where T : class
    {
        StrongBox<long> needed = new();
        return await TryAsync()
            ?? await RetryAsync(TryAsync, needed, callBytes)
            ?? throw new ZnodeException(CoordErrorCode.ThrottledOp, path);

        async Task<T?> TryAsync()
        {
            Answer answer = await ask();
            if (answer.Code != CoordErrorCode.Ok)
            {
                return answer.HadNoRoom ? null : throw new ZnodeException(answer.Code, path);
            }

            long bytes = sizeOf(answer);
            needed.Value = answer.Body.Length > UnsentAnswers.LargeBytes ? bytes + answer.HeldBytes : 0;
            if (needed.Value > Unsent.MostDecodedBytes)
            {
                replicas.Refusals.Add("an answer would take too much memory (Coord:MaxUnsentBytes)");
                throw ZnodeArguments.Refusal(
                    path, "the answer would take too much memory. Ask for less, or raise Coord:MaxUnsentBytes");
            }

            return TryDecode(answer, bytes, decode);
        }
    }

    private T? TryDecode<T>(Answer answer, long bytes, Func<Answer, T> decode)
        where T : class
    {
        long reserved = answer.Body.Length > UnsentAnswers.LargeBytes ? bytes : 0;
        if (reserved > 0 && !Unsent.TryReserve(reserved))
        {
            return null;
        }

        T? result = null;
        try
        {
            return result = decode(answer);
        }
        finally
        {
            Unsent.Settle(reserved, result, bytes);
        }
    }

    private async Task<T?> RetryAsync<T>(Func<Task<T?>> attempt, StrongBox<long> needed, long callBytes)
        where T : class
    {
        long endMs = Environment.TickCount64;
        lock (_waiting)
        {
            endMs += _waiting.Count < CoordLimits.MaxWaitingLists && !replicas.Calls.IsHigh ? PatienceMs : 0;
            _waiting.Add(needed);
        }

        replicas.Calls.Add(callBytes);
        try
        {
            while (Environment.TickCount64 < endMs && !replicas.Shares.Stopping.IsCancellationRequested)
            {
                if (!Unsent.IsFull && Unsent.HasRoom(needed.Value) && await InTurnAsync(attempt, needed) is { } result)
                {
                    return result;
                }

                await Task.Delay(PauseMs);
            }

            replicas.Refusals.Add("all answers to grain calls take too much memory (Coord:MaxUnsentBytes)");
            return null;
        }
        finally
        {
            replicas.Calls.Add(-callBytes);
            lock (_waiting)
            {
                _waiting.Remove(needed);
            }
        }
    }

    // A list passes only those that have no room.
    private async Task<T?> InTurnAsync<T>(Func<Task<T?>> attempt, StrongBox<long> needed)
        where T : class
    {
        lock (_waiting)
        {
            if (_isReading || _waiting.Find(other => Unsent.HasRoom(other.Value)) != needed)
            {
                return null;
            }

            _isReading = true;
        }

        try
        {
            return await attempt();
        }
        finally
        {
            Volatile.Write(ref _isReading, false);
        }
    }
}
