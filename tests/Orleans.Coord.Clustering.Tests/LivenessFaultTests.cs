using System.Globalization;
using System.Net;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>
/// Runs the table "Who is alive" of docs/inside/architecture.md in virtual time. Each silo has its own
/// <see cref="Liveness"/>. Orleans' probes, the group's leases and the network are a model.
/// </summary>
public sealed class LivenessFaultTests
{
    private static readonly Dictionary<string, Fault> _faults = new()
    {
        ["Kill"] = new() { Witnesses = 2, PortRefuses = true },
        ["Kill, with one witness"] = new() { Witnesses = 1, PortRefuses = true },
        ["Freeze"] = new(),
        ["Cut"] = new() { Runs = true },
        ["Broken proxy for Orleans' port"] =
            new() { PortRefuses = true, Runs = true, IsHeard = true, KeepsSessions = true },
        ["Broken proxy for all ports"] = new() { PortRefuses = true, Runs = true },
        ["Blocked thread pool"] = new() { IsHeard = true, KeepsSessions = true },
        ["Lost quorum"] = new() { Runs = true, OutageEnds = TimeSpan.FromSeconds(30) },
    };

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void Each_fault_has_the_outcome_that_the_manual_states(int furtherSilos)
    {
        string[][] rows =
        [
            .. File.ReadLines(Path.Combine(AppContext.BaseDirectory, "architecture.md"))
                .SkipWhile(static line => line != "## Who is alive").SkipWhile(static line => line is not ['|', ..])
                .TakeWhile(static line => line is ['|', ..]).Skip(2)
                .Select(static line => line.Split('|', StringSplitOptions.TrimEntries)[1..^1]),
        ];
        Assert.Equal(
            rows.Select(static row => $"{row[0]}: {row[1].Split(',')[0]}; {row[2]}; {row[3]}"),
            _faults.Select(fault => $"{fault.Key}: {new Run(fault.Value, furtherSilos).Outcome()}"));
    }

    /// <summary>What happens to the first member at time zero.</summary>
    private sealed record Fault
    {
        /// <summary>How many of its lifelines close in good order. Behind a proxy it has none.</summary>
        public int Witnesses { get; init; }

        public bool PortRefuses { get; init; }

        /// <summary>Its thread pool runs. It then sees the others as they see it.</summary>
        public bool Runs { get; init; }

        /// <summary>It reaches the group, so its presence and its link live.</summary>
        public bool IsHeard { get; init; }

        public bool KeepsSessions { get; init; }

        /// <summary>The quorum needs it, and it is back at this time.</summary>
        public TimeSpan? OutageEnds { get; init; }
    }

    private sealed class Run(Fault fault, int furtherSilos)
    {
        private const int Members = 3;

        private static readonly TimeSpan _step = TimeSpan.FromMilliseconds(50);
        private static readonly TimeSpan _probe = TimeSpan.FromSeconds(2);
        private static readonly TimeSpan _presenceTimeout = TimeSpan.FromSeconds(4);
        private static readonly TimeSpan _sessionTimeout = TimeSpan.FromSeconds(10);

        private readonly Liveness[] _silos =
            [.. Enumerable.Range(0, Members + furtherSilos).Select(_ => new Liveness())];
        private readonly HashSet<int> _votes = [];
        private TimeSpan? _verdictAt;
        private TimeSpan? _sessionsEndedAt;
        private TimeSpan? _deadAt;
        private string? _noticed;

        private Signs Port => fault.PortRefuses ? Signs.PortRefuses : Signs.None;

        private IEnumerable<int> Others => Enumerable.Range(1, _silos.Length - 1);

        public string Outcome()
        {
            NotePresence(isPresent: true);
            Testify();
            for (TimeSpan now = _step; now < TimeSpan.FromMinutes(3); now += _step)
            {
                if (fault.OutageEnds is { } back)
                {
                    EndOutage(back, now);
                    continue;
                }

                Expire(now);
                Vote(now);
            }

            // A holder that runs must know before it is overtaken, and only its lease tells it.
            Assert.False(fault.Runs && _sessionsEndedAt < _sessionTimeout);
            string locks = _sessionsEndedAt is null && _deadAt is not null ? "its end" : TextOf(_sessionsEndedAt);
            return $"{_noticed}; {locks}; {TextOf(_deadAt)}";
        }

        private static SiloAddress AddressOf(int silo) => SiloAddress.New(IPAddress.Loopback, 1 + silo, 1);

        private static string TextOf(TimeSpan? time) =>
            time is { } at ? string.Create(CultureInfo.InvariantCulture, $"{at.TotalSeconds} s") : "no";

        // Only members have links.
        private Signs MemberSignsAt(int silo) =>
            Signs.Member | (fault.IsHeard && silo < Members ? Signs.Linked : Signs.None);

        private void NotePresence(bool isPresent) => Array.ForEach(_silos, silo => silo.NotePresent(
            Others.Concat(isPresent ? [0] : []).Select(static one => AddressOf(one).ToParsableString())));

        private void Testify()
        {
            const Signs Closed = Signs.LifelineClosed;
            int witnesses = Others.Take(fault.Witnesses)
                .Count(one => _silos[one].MayTestify(AddressOf(0), Closed | Port));
            _verdictAt = Liveness.GraceAfter(witnesses);
            _noticed = _verdictAt is null ? null : "two witnesses";
        }

        private void Expire(TimeSpan now)
        {
            bool isConvicted = now >= _verdictAt;
            _sessionsEndedAt ??= isConvicted || (now >= _sessionTimeout && !fault.KeepsSessions) ? now : null;
            NotePresence(!isConvicted && (fault.IsHeard || now < _presenceTimeout));
            if (_deadAt is null && Others.Any(silo => _silos[silo].MayDeclareDead(AddressOf(0), Port)))
            {
                (_deadAt, _noticed) = (now, _noticed ?? "the leader");
            }
        }

        // The first probe begins up to one period after the fault. Orleans votes after the third, and each later one.
        private void Vote(TimeSpan now)
        {
            if (_deadAt is null && now >= 4 * _probe && now.Ticks % _probe.Ticks == 0)
            {
                _noticed ??= "Orleans' probes";
                _votes.UnionWith(
                    Others.Where(one => _silos[one].MayVote(AddressOf(0), MemberSignsAt(one), now, out _)));
                _deadAt = _votes.Count >= 2 ? now : null;
            }
        }

        // Nothing is written during the outage. Then the votes that Orleans has queued arrive, and its probes pass.
        private void EndOutage(TimeSpan back, TimeSpan now)
        {
            foreach (int silo in now == back ? Others : [])
            {
                _noticed = "each silo";
                _silos[silo].NoteOutage(_probe, now);
                _deadAt ??= _silos[silo].MayVote(AddressOf(0), Signs.None, now, out _) ? now : null;
            }
        }
    }
}
