using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// The other members' settings. They differ during a rolling change, or by mistake. Only the replica's turns use this.
/// </summary>
/// <param name="own">This member's settings.</param>
/// <param name="logger">Receives the differences.</param>
internal sealed class PeerSettings(CoordSettings own, ILogger logger)
{
    private const int EveryMs = 1000;
    private const int HashBytes = 8;

    // Settings that should be equal. Add none here: in a note, the limit for restores comes right after these.
    private readonly (string Name, byte[] Hash)[] _shared =
    [
        Hashed(nameof(own.ElectionTimeoutMs), $"{own.ElectionTimeoutMs}"),
        Hashed(nameof(own.HeartbeatIntervalMs), $"{own.HeartbeatIntervalMs}"),
        Hashed(nameof(own.MaxFrameBytes), $"{own.MaxFrameBytes}"),
        Hashed(nameof(own.AuthProviders), own.AuthProviders),
        Hashed("Backup:To", own.Backup.To),
        Hashed(nameof(own.MaxSessionTimeoutMs), $"{own.MaxTimeout}"),
    ];

    private readonly Dictionary<ReplicaId, Heard> _heard = [];
    private byte[]? _note;
    private long _nextNoteMs = long.MinValue;

    /// <summary>Takes the addresses in another member's settings; null if this member's have none.</summary>
    public Func<ReplicaId, byte[], bool>? TakeAddresses { get; set; }

    /// <summary>This member's note if it is due; otherwise empty. It is repeated, because notes may be lost.</summary>
    public ReadOnlyMemory<byte> NoteIfDue(ReplicaId self, long nowMs)
    {
        if (nowMs < _nextNoteMs)
        {
            return default;
        }

        _nextNoteMs = nowMs + EveryMs;
        return _note ??= Write(self);
    }

    /// <summary>Takes another member's note, and logs new differences. Returns false if it cannot be true.</summary>
    public bool Take(ReplicaId member, ReadOnlySpan<byte> note)
    {
        var reader = new JuteReader(note);
        (int id, long treeBytes, int heartbeatMs) = (reader.ReadInt(), reader.ReadLong(), reader.ReadInt());
        if (reader.Failed || id != member.Value || treeBytes <= 0 || heartbeatMs <= 0)
        {
            return false;
        }

        string differences = string.Join(", ", _shared.Zip(reader.Rest.ToArray().Chunk(HashBytes))
            .Where(static pair => !pair.First.Hash.SequenceEqual(pair.Second))
            .Select(static pair => $"Coord:{pair.First.Name}"));
        if (differences.Length > 0 && differences != _heard.GetValueOrDefault(member).Differences)
        {
            SiloLog.SettingsDiffer(logger, member, differences);
        }

        var end = new JuteReader(reader.Rest[Math.Min(reader.Rest.Length, _shared.Length * HashBytes)..]);
        _heard[member] = new(treeBytes, end.Rest.IsEmpty ? long.MaxValue : end.ReadLong(), heartbeatMs, differences);
        return true;
    }

    /// <summary>The shortest interval of heartbeats that a member expects, in ticks of this one.</summary>
    public int HeartbeatTicks(QuorumConfig group) => _heard.Where(one => group.Contains(one.Key))
        .Select(static one => one.Value.HeartbeatMs).Append(own.HeartbeatIntervalMs).Min() / ReplicaHost.TickMsOf(own);

    /// <summary>The other members that are known to have no room for a tree of so many bytes.</summary>
    public ReplicaId[] TooSmallFor(long treeBytes, QuorumConfig group) =>
        [.. _heard.Keys.Where(id => group.Contains(id) && _heard[id].TreeBytes < treeBytes).OrderBy(id => id.Value)];

    /// <summary>The least <see cref="CoordSettings.RestoreBytes"/> of all members, as far as it is known.</summary>
    public long RestoreBytes(QuorumConfig group) => _heard.Where(one => group.Contains(one.Key))
        .Select(static one => one.Value.RestoreBytes).Append(own.RestoreBytes).Min();

    private static (string Name, byte[] Hash) Hashed(string name, string? value) =>
        (name, SHA256.HashData(Encoding.UTF8.GetBytes(value ?? ""))[..HashBytes]);

    private byte[] Write(ReplicaId self)
    {
        var writer = new JuteWriter();
        writer.WriteInt(self.Value);
        writer.WriteLong(own.UsableTreeBytes);
        writer.WriteInt(own.HeartbeatIntervalMs);
        writer.WriteRaw([.. _shared.SelectMany(static one => one.Hash)]);
        writer.WriteLong(own.RestoreBytes);
        return writer.Written.ToArray();
    }

    private readonly record struct Heard(long TreeBytes, long RestoreBytes, int HeartbeatMs, string Differences);
}
