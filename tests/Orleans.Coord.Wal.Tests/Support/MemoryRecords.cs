using System.Globalization;
using Orleans.Coord.Simulation;

namespace Orleans.Coord.Wal.Tests;

/// <summary>
/// A store of records in memory that fails as a database behind a network does: calls that are not answered although
/// they may have happened, and machines that stop in the middle of one.
/// </summary>
internal sealed class MemoryRecords(ulong seed) : IRecordStore
{
    private readonly SplitMix64 _random = new(seed);
    private readonly Dictionary<string, StoredRecord> _records = [];
    private int _untilCrash = int.MaxValue;
    private bool _stopped;

    /// <summary>About one call in this many is not answered; 0 for none.</summary>
    internal int FailEvery { get; set; }

    /// <summary>The last etag. All records count on from it.</summary>
    internal int Changes { get; set; }

    /// <summary>Fails every call.</summary>
    internal bool IsAway { get; set; }

    /// <summary>Called before each write of the head.</summary>
    internal Action? BeforeHead { get; set; }

    /// <summary>The records but the head.</summary>
    internal IReadOnlyList<string> Blocks => [.. _records.Keys.Where(name => name != RecordDisk.HeadName)];

    internal void CrashAfter(int changes) => _untilCrash = changes;

    internal void Restart()
    {
        _stopped = false;
        _untilCrash = int.MaxValue;
    }

    /// <summary>Another owner's view of the records; small blocks, so that little data has many.</summary>
    internal RecordDisk Disk(string owner = "a test", int blockBytes = 4 << 10) => new(this, owner)
    {
        BlockBytes = blockBytes,
        MaxPatchBytes = 2 << 10,
        DeletesByItself = false,
        FirstPauseMs = 0,
    };

    /// <summary>How often it was asked for records.</summary>
    internal int Questions { get; private set; }

    /// <summary>The name of each record that was read, as often as it was.</summary>
    internal List<string> Reads { get; } = [];

    /// <summary>The most records that it was given at once.</summary>
    internal int MostAtOnce { get; private set; }

    /// <summary>The most records that it was asked to delete at once.</summary>
    internal int MostDeletedAtOnce { get; private set; }

    public StoredRecord? Read(string name) => ReadAll([name])[0];

    public IReadOnlyList<StoredRecord?> ReadAll(IReadOnlyList<string> names)
    {
        Questions++;
        Reads.AddRange(names);
        MayFail();
        return [.. names.Select(
            name => _records.TryGetValue(name, out StoredRecord record) ? record : (StoredRecord?)null)];
    }

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag)
    {
        if (name == RecordDisk.HeadName)
        {
            BeforeHead?.Invoke();
        }

        Change(() =>
        {
            if (_records.GetValueOrDefault(name).Etag != etag)
            {
                throw new RecordConflictException(name);
            }

            string next = (++Changes).ToString(CultureInfo.InvariantCulture);
            _records[name] = new StoredRecord(bytes.ToArray(), next);
        });
        return _records[name].Etag;
    }

    public IReadOnlyList<string> WriteAll(
        IReadOnlyList<(string Name, ReadOnlyMemory<byte> Bytes, string? Etag)> records)
    {
        MostAtOnce = Math.Max(MostAtOnce, records.Count);
        return [.. records.Select(record => Write(record.Name, record.Bytes, record.Etag))];
    }

    public void DeleteAll(IReadOnlyList<string> names)
    {
        MostDeletedAtOnce = Math.Max(MostDeletedAtOnce, names.Count);
        foreach (string name in names)
        {
            Change(() => _records.Remove(name));
        }
    }

    /// <summary>Each block is a file's, or is listed to be used again.</summary>
    internal void AssertNothingIsLeftBehind(RecordDisk disk)
    {
        FailEvery = 0;
        disk.Touch();
        while (disk.DeleteSome())
        {
        }

        disk.Touch();
        HeadRecord head = HeadRecord.Decode(_records[RecordDisk.HeadName].Bytes, disk);
        string[] used = [.. head.Files.Values.SelectMany(file => file.Blocks).Select(id => id.Name)];
        string[] unused = [.. head.Garbage.SelectMany(run => run.Blocks).Select(id => id.Name)];
        Assert.Empty(used.Intersect(unused));
        Assert.Equal(used.Order(), Blocks.Except(unused).Order());
    }

    private void Change(Action change)
    {
        MayFail();
        if (_untilCrash-- <= 0)
        {
            _stopped = true;
            if (_random.Below(2) == 0)
            {
                change();
            }
        }

        MayFail();
        change();
        if (FailEvery > 0 && _random.Below(FailEvery) == 0)
        {
            throw new IOException("no answer, though it happened");
        }
    }

    private void MayFail()
    {
        if (_stopped)
        {
            throw new SimCrashException();
        }

        if (IsAway || (FailEvery > 0 && _random.Below(FailEvery) == 0))
        {
            throw new IOException("no answer");
        }
    }
}
