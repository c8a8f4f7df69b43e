namespace Orleans.Coord.Recipes;

/// <summary>
/// Spreads keys over hosts, by rendezvous hashing with bounded loads. Shares differ by at most one key or 10 %.
/// When a host comes or goes, little more than its share moves.
/// </summary>
/// <remarks>
/// Every process must compute the same from the same lists, also in another release. The result is only advice: two
/// hosts that disagree for a moment meet at the key's lock.
/// </remarks>
internal static class Assignment
{
    // A share may be this many thousandths above or below the mean.
    private const int Slack = 45;

    /// <summary>
    /// For each key, all hosts: first the chosen one, then the others in the order in which they stand in. The order of
    /// the arguments does not matter. Without hosts, each key has an empty list.
    /// </summary>
    public static Dictionary<string, string[]> Of(IEnumerable<string> keys, IEnumerable<string> hosts)
    {
        string[] names = [.. hosts.Distinct().Order(StringComparer.Ordinal)];
        ulong[] hashes = Array.ConvertAll(names, HashOf);
        Bids[] all = [.. keys.Distinct().Order(StringComparer.Ordinal).Select(key => new Bids(key, hashes))];
        if (names.Length > 0)
        {
            Settle(all, new Shares(all.Length, names.Length));
        }

        return all.ToDictionary(static bids => bids.Key, bids => bids.OrderOf(names));
    }

    // The best bid of all is served first. A key whose host is full bids for its next one.
    private static void Settle(Bids[] all, Shares shares)
    {
        var open = new PriorityQueue<int, (ulong Distance, int Key)>(
            all.Select(static (bids, key) => (key, (bids.Distance, key))));
        while (open.TryDequeue(out int key, out _))
        {
            if (!shares.TryTake(all[key].Host))
            {
                all[key].Next();
                open.Enqueue(key, (all[key].Distance, key));
            }
        }
    }

    // FNV-1a, because the hash of a string differs between processes.
    private static ulong HashOf(string text)
    {
        ulong hash = 0xCBF29CE484222325;
        foreach (char letter in text)
        {
            hash = (hash ^ letter) * 0x100000001B3;
        }

        return Mix(hash);
    }

    // The finalizer of SplitMix64. Similar names would get similar hashes without it.
    private static ulong Mix(ulong bits)
    {
        bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
        bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
        return bits ^ (bits >> 31);
    }

    /// <summary>A key's hosts, the nearest first, and the one that it asks for now.</summary>
    private sealed class Bids
    {
        private readonly ulong[] _distances;
        private readonly int[] _hosts;
        private int _current;

        public Bids(string key, ulong[] hosts)
        {
            Key = key;
            ulong hash = HashOf(key);
            _distances = Array.ConvertAll(hosts, host => Mix(hash + host));
            _hosts = [.. Enumerable.Range(0, hosts.Length)];
            Array.Sort(_distances, _hosts);
        }

        public string Key { get; }

        public int Host => _hosts[_current];

        public ulong Distance => _distances[_current];

        public void Next() => _current++;

        public string[] OrderOf(string[] names)
        {
            string[] order = Array.ConvertAll(_hosts, host => names[host]);
            if (_current > 0)
            {
                Array.Copy(order, 0, order, 1, _current);
                order[0] = names[Host];
            }

            return order;
        }
    }

    /// <summary>Counts the hosts' keys, and keeps each share between a lower and an upper bound.</summary>
    private sealed class Shares
    {
        private readonly int[] _counts;
        private readonly long _least;
        private readonly long _most;

        // The keys that are left over when each host has the least.
        private long _spare;

        public Shares(long keys, int hosts)
        {
            _counts = new int[hosts];
            _least = Math.Min(keys / hosts, DivideUp(keys * (1000 - Slack), hosts * 1000L));
            _most = Math.Max(DivideUp(keys, hosts), keys * (1000 + Slack) / (hosts * 1000L));
            _spare = keys - (_least * hosts);
        }

        public bool TryTake(int host)
        {
            if (_counts[host] >= _least)
            {
                if (_counts[host] == _most || _spare == 0)
                {
                    return false;
                }

                _spare--;
            }

            _counts[host]++;
            return true;
        }

        private static long DivideUp(long dividend, long divisor) => (dividend + divisor - 1) / divisor;
    }
}
