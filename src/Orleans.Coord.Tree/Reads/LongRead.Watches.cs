using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <content>Watches that a client sets again after a reconnect.</content>
public sealed partial class LongRead
{
    private IEnumerable<int> SetWatches(int vectors)
    {
        if (!WatchRequests.AreWatchVectors(_body.Bytes, vectors))
        {
            Code = CoordErrorCode.MarshallingError;
            yield break;
        }

        int at = 0;
        long lastSeen = new JuteReader(_body.Bytes).ReadLong();
        at += sizeof(long);
        for (int vector = 0; vector < vectors; vector++)
        {
            int left = new JuteReader(_body.Bytes[at..]).ReadInt();
            at += sizeof(int);
            for (; left > 0; left--)
            {
                bool read = _body.TryReadBuffer(ref at, out (int Start, int Length) path, out bool isNull);
                Invariant.Check(read);
                if (!isNull && !TrySetAgain(vector, _body.Bytes.Slice(path.Start, path.Length), lastSeen))
                {
                    Code = CoordErrorCode.ThrottledOp;
                    yield break;
                }

                if (IsSpent)
                {
                    yield return 0;
                }
            }
        }
    }

    // Returns false if there is no room for one more watch.
    private bool TrySetAgain(int vector, ReadOnlySpan<byte> path, long lastSeen)
    {
        Spend((long)ReadWork.Watch * WatchTable.CostOfChange(path));
        WatchEventType missed = WatchRequests.Missed(vector, _machine.Tree.Find(path), lastSeen);
        if (missed != WatchEventType.None && !(Plants.Built && _machine.Sessions.Has(TreeFaults.ForgetMissed)))
        {
            Missed.Add(new WatchEvent(_sessionId, missed, path.ToArray()));
            return true;
        }

        // A refusal ends the connection here, so a client cannot repeat it cheaply.
        if (!_machine.Watches.HasRoom(_sessionId, path, mayRemove: true))
        {
            return false;
        }

        _machine.Watches.Add(_sessionId, _who, path, WatchRequests.KindOfVector(vector));
        return true;
    }
}
