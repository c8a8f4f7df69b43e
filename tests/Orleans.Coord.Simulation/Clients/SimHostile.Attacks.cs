using System.Globalization;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <content>What it tries: sizes, counts and combinations around each limit, far beyond, and just below.</content>
internal sealed partial class SimHostile
{
    private const string Deep = Folder + "/x";
    private const string Quota = "/zookeeper/quota/h";
    private const int Attacks = 19;
    private readonly int _favourite;
    private long _number;
    private int _tried;

    private static EntryLimits Limits => SimOptions.TinyLimits;

    private void SetOut()
    {
        _number = 0;
        Send(OpCode.Create, RequestBody.Create(Folder, ""));
        Send(OpCode.Create, RequestBody.Create(Deep, ""));
        for (int i = _random.Below(3); i > 0; i--)
        {
            LogIn(i);
        }

        if (_random.OneIn(2))
        {
            Watch(_random.Pick(Folder, Deep, "/"), recursive: true);
        }
    }

    private void Attack()
    {
        if (_world.IsHealed && _world.Harm!.Unmet is { Count: > 0 } unmet)
        {
            Provoke(_random.PickOf(unmet));
            return;
        }

        // At first it tries everything once, so that most limits are reached while there are faults.
        switch (_tried < Attacks ? _tried++ : _random.OneIn(2) ? _favourite : _random.Below(Attacks))
        {
            case 0:
                Send(OpCode.Create, RequestBody.Create(Long(_random.Between(-2, 2)), ""));
                break;
            case 1:
                Send(OpCode.Create, RequestBody.Create(Folder + Repeat("/y", Limits.PathNames), ""));
                break;
            case 2:
                Send(OpCode.Multi, Creates(_random.Between(1, Limits.Znodes + 3), flags: 0));
                break;
            case 3:
                Crowd();
                break;
            case 4 or 5:
                Send(OpCode.Multi, Creates(_random.Between(1, Limits.Znodes + 1), flags: 3));
                break;
            case 6:
                Remove();
                break;
            case 7:
                int entries = _random.Between(1, Limits.AclEntries + 2);
                Send(OpCode.Create, RequestBody.WithList(Name(), entries));
                NameLists(Deep, entries);
                break;
            case 8:
                Judge([Name(), Name(), Name(), Name()]);
                break;
            case 9 or 10:
                Number(_random.Between(1, 4));
                break;
            case 11:
                Large();
                break;
            case 12:
                Count();
                break;
            case 13:
                WatchAll();
                break;
            case 14:
                ReadMuch(isBetweenWrites: _favourite != 9 && _random.OneIn(2));
                break;
            case 15:
                AskForLongReply();
                break;
            case 16:
                WatchMany();
                break;
            case 17 when _favourite != 9:
                NameLongIdentity();
                break;
            default:
                // Who loves to keep results keeps its session, too.
                if (_favourite == 9 || _random.OneIn(3))
                {
                    Noise();
                }
                else
                {
                    LeaveAndComeBack();
                }

                break;
        }
    }

    private void LogIn(int user) => Frame(-4, OpCode.Auth, RequestBody.Auth("digest", "u" + user + ":p"));

    private void NameLongIdentity() =>
        Frame(-4, OpCode.Auth, RequestBody.Auth("digest", Repeat("u", CoordLimits.MaxIdentitiesBytes) + ":p"));

    private void AskForLongReply() => Send(OpCode.MultiRead, RequestBody.Multi([.. Enumerable.Repeat(
        (OpCode.GetData, RequestBody.Read(Folder, watch: false)), _random.Between(100, 130))]));

    private void WatchMany()
    {
        for (int i = 0; i <= SimOptions.TinyWatches; i++)
        {
            Send(OpCode.Exists, RequestBody.Read($"{Folder}/none{i}", watch: true));
        }
    }

    // Ends its session, perhaps with more ephemerals than one entry deletes, and tries to have it again at once.
    private void LeaveAndComeBack()
    {
        Send(OpCode.CloseSession, []);
        Flush();
        Drop();
        _world.Time.After(_random.Below(4000), () =>
        {
            if (_connection is null && !_quiet)
            {
                Connect();
            }
        });
    }

    // Enough for many turns. Between two writes they cannot wait for another turn.
    private void ReadMuch(bool isBetweenWrites)
    {
        byte[] read = RequestBody.Read(Folder, watch: false);
        for (int i = 0; i < 450; i++)
        {
            if (isBetweenWrites && i % 200 == 0)
            {
                Send(OpCode.SetData, RequestBody.Set(Folder, "", -1));
            }

            Send(OpCode.Exists, read);
        }
    }

    private void Noise()
    {
        byte[] tail = new byte[_random.Below(60)];
        for (int i = 0; i < tail.Length; i++)
        {
            tail[i] = (byte)_random.Pick(_random.Below(256), _random.Below(4), '/');
        }

        Send(
            _random.Pick(OpCode.Create, OpCode.SetAcl, OpCode.SetData, OpCode.RemoveRecursive, OpCode.CreateTtl),
            [.. RequestBody.Path(Name()), .. tail]);
    }

    private void Remove()
    {
        byte[] all = RequestBody.Versioned(_random.Pick(Deep, Name()), -1);
        byte[] impossible = RequestBody.Versioned(Folder + "/never", -1);
        if (_random.OneIn(2))
        {
            Send(OpCode.RemoveRecursive, all);
            Send(OpCode.Create, RequestBody.Create(Deep, ""));
        }
        else
        {
            Send(OpCode.Multi, RequestBody.Multi((OpCode.RemoveRecursive, all), (OpCode.Check, impossible)));
        }
    }

    // Several lists that may be too much together.
    private void NameLists(string folder, int entries) => Send(OpCode.Multi, RequestBody.Multi(
        [.. Enumerable.Range(0, Limits.Znodes).Select(
            i => (OpCode.CreateIfNotExists, RequestBody.WithList($"{folder}/{i}", entries)))]));

    private void Judge(string[] names)
    {
        foreach (string name in names)
        {
            Send(OpCode.Create, RequestBody.WithList(name, Limits.AclEntries - 1));
        }

        (OpCode, byte[])[] checks =
            [.. names.Select(name => (OpCode.Check, RequestBody.Versioned(name, -1)))];
        Send(OpCode.Multi, RequestBody.Multi([.. checks, .. checks, .. checks]));
    }

    private void Number(int times)
    {
        for (int i = 0; i < times; i++)
        {
            var w = new JuteWriter(512);
            w.WriteLong(++_number);
            w.WriteLong(Math.Max(1, _number - 1000));
            w.WriteInt((int)OpCode.Multi);
            w.WriteRaw(Sets());
            Send(OpCode.Numbered, w.Written.ToArray());
        }
    }

    private void Large()
    {
        string[] names = [Name(), Name(), Name()];
        string data = new('x', (int)(Limits.Bytes / 2));
        foreach (string name in names)
        {
            Send(OpCode.Create, RequestBody.Create(name, data));
        }

        Send(OpCode.Multi, RequestBody.Multi(
            [.. names.Select(name => (OpCode.Delete, RequestBody.Versioned(name, -1)))]));
    }

    private void Count()
    {
        byte[] stats = RequestBody.Create(Statistics, new string('9', _random.Below(40)));
        byte[] gone = RequestBody.Versioned(Statistics, -1);
        Send(OpCode.Create, RequestBody.Create(Quota, ""));
        Send(OpCode.Create, RequestBody.Create(Quota + "/zookeeper_limits", new string(',', _random.Below(80))));
        Send(OpCode.Multi, RequestBody.Multi(
            (OpCode.Create, stats), (OpCode.Delete, gone), (OpCode.Create, stats), (OpCode.Delete, gone)));
        Send(OpCode.Create, stats);
    }

    private void WatchAll()
    {
        foreach (string path in (string[])["/", Folder, Deep])
        {
            Watch(path, recursive: true);
            Watch(path, recursive: false);
        }

        Send(OpCode.Multi, Sets());
    }

    // Three of these fill one folder.
    private void Crowd()
    {
        Send(OpCode.Create, RequestBody.Create(Folder + "/c", ""));
        for (int i = 0; i < 9; i++)
        {
            Send(OpCode.Multi, Creates(Limits.Znodes, flags: 2, Folder + "/c"));
        }
    }

    private void Watch(string path, bool recursive)
    {
        var w = new JuteWriter(64);
        w.WriteString(path);
        w.WriteInt(recursive ? 1 : 0);
        Send(OpCode.AddWatch, w.Written.ToArray());
    }

    private static string Long(int more) => Folder + "/" + new string('l', Limits.PathBytes - Folder.Length - 1 + more);

    private static string Repeat(string text, int times) => string.Concat(Enumerable.Repeat(text, times));

    private string Name() => Deep + "/" + _random.Below(20).ToString(CultureInfo.InvariantCulture);

    private static byte[] Creates(int count, int flags, string folder = Deep) => RequestBody.Multi(
        [.. Enumerable.Repeat((OpCode.Create, RequestBody.Create(folder + "/s", "d", flags)), count)]);

    private static byte[] Sets() =>
        RequestBody.Multi([.. Enumerable.Repeat((OpCode.SetData, RequestBody.Set(Deep, "", -1)), Limits.Znodes)]);
}
