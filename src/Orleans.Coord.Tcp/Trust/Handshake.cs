using System.Net.Sockets;
using System.Security.Cryptography;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp;

/// <summary>Whether a member may be linked.</summary>
internal enum Admission : byte
{
    /// <summary>It is not a member here.</summary>
    Refused,

    /// <summary>
    /// The member is not known here yet, but may have been added by now. It is linked at the address that it names.
    /// </summary>
    Guest,

    /// <summary>It is one of the peers.</summary>
    Peer,
}

/// <summary>The two sides do not belong together. The message says why, for the log.</summary>
internal sealed class PeerRefusedException(string message) : Exception(message);

/// <summary>Makes sure, on both sides, that a connection links two members of one ensemble.</summary>
internal sealed class Handshake(
    PeerTransportOptions options, IPeerRegistry registry, Func<ReplicaId, Admission> admissionOf)
{
    // Both sides log this, and neither knows which one has the data that matters.
    private const string TwoGroups =
        "Start all members with the same list. If one of the two ensembles has your data, leave its members as they "
        + "are. Start the other members with new directories and Coord:Join=true";

    // Longer than the pause between two attempts to link.
    private const int SuspectedMs = 3000;

    private readonly PeerTls? _tls = (options.Tls ?? options.Key?.Certificates) is { } tls ? new PeerTls(tls) : null;
    private readonly Founders _founders = Founders.Of(options.Founders);
    private readonly ulong _run = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
    private readonly bool[] _hasWelcomed = new bool[byte.MaxValue + 1];

    // The run of each member that this one has welcomed last.
    private readonly ulong[] _welcomeRun = new ulong[byte.MaxValue + 1];

    // The most that each member can know of this one's log from earlier runs: nothing, if they have never met. A member
    // that has refused this one gets the same answer, so that a restart does not change its mind.
    private readonly long[] _earlierIndex = [.. Enumerable.Range(0, byte.MaxValue + 1)
        .Select(static id => new ReplicaId((byte)id))
        .Select(id => registry.Knows(id) && !registry.RefusedBy.Contains(id) ? options.LastIndex() : 0)];

    private readonly Lock _registryLock = new();

    // The last member that took this one for a clone, and until when that counts.
    private volatile Suspicion? _suspicion;

    /// <summary>The address where this member listens, once it does.</summary>
    public ushort Port { get; set; }

    /// <summary>What a member has shown on its open link to this one; null if it has none.</summary>
    public Func<ReplicaId, PeerIdentity?> LinkedAs { get; init; } = static _ => null;

    /// <summary>
    /// A peer that takes this member for an old copy; <see cref="ReplicaId.None"/> if there is none. This member then
    /// exchanges no envelopes. Otherwise it could form a majority with members that were away, and lose writes.
    /// </summary>
    public ReplicaId Accuser => registry.RefusedBy is { Count: > 0 } all
        ? all.FirstOrDefault(MayAccuse)
        : ReplicaId.None;

    /// <summary>
    /// Whether this member must exchange no envelopes: it has an <see cref="Accuser"/>, or it may be a clone. A clone
    /// and the real member could each form a majority with different members.
    /// </summary>
    public bool StaysOut =>
        Accuser != ReplicaId.None || (_suspicion is { } last && Environment.TickCount64 < last.UntilMs);

    /// <summary>Greets a member that this one dialled, and checks its answer.</summary>
    /// <returns>The stream for the rest of the link.</returns>
    public async Task<Stream> DialAsync(Stream stream, ReplicaId peer, CancellationToken cancellationToken)
    {
        stream = await SecureDialledAsync(stream, cancellationToken);
        await stream.WriteAsync(Greeting(Verdict.Welcome, peer).Encode(), cancellationToken);
        Hello answer = await Hello.ReadAsync(stream, cancellationToken);
        Verdict own = await AsideAsync(() => JudgeAnswer(answer, peer));
        if (own != Verdict.Welcome)
        {
            throw new PeerRefusedException(own == Verdict.OtherMember
                ? $"an address is wrong: member {answer.From} is there"
                : Describe(own, answer));
        }

        if (answer.Verdict != Verdict.Welcome)
        {
            throw new PeerRefusedException(DescribeRefusal(answer));
        }

        return stream;
    }

    /// <summary>Reads and answers the greeting of a member that dialled this one.</summary>
    /// <param name="stream">What <see cref="SecureAcceptedAsync"/> has returned.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The stream for the rest of the link, what the other member said, and as what it was judged.</returns>
    public async Task<(Stream Stream, Hello Hello, Admission Admission)> AcceptAsync(
        Stream stream, CancellationToken cancellationToken)
    {
        Hello hello = await Hello.ReadAsync(stream, cancellationToken);
        Admission admission = admissionOf(hello.From);
        Verdict verdict = await AsideAsync(() => JudgeGreeting(hello, admission));
        await stream.WriteAsync(Greeting(verdict, hello.From).Encode(), cancellationToken);
        return verdict == Verdict.Welcome
            ? (stream, hello, admission)
            : throw new PeerRefusedException(Describe(verdict, hello));
    }

    // The registry waits for the disk. The caller may poll sockets, and the pool has few threads, so neither may wait.
    private static async Task<Verdict> AsideAsync(Func<Verdict> judge)
    {
        try
        {
            return await Task.Factory.StartNew(
                judge, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException e)
        {
            throw new IOException("this member cannot start a thread. Raise its limit on processes", e);
        }
    }

    private async Task<Stream> SecureDialledAsync(Stream stream, CancellationToken cancellationToken)
    {
        try
        {
            return _tls is null ? stream : await _tls.DialAsync(stream, options.Cluster, cancellationToken);
        }
        catch (IOException e) when (options.Key is not null)
        {
            throw new IOException("it hung up on TLS, so it is stopping or has no ensemble key", e);
        }
    }

    /// <summary>
    /// Authenticates the side that dialled this one. The first byte decides how, because neither TLS nor a greeting can
    /// tell what else the other side speaks.
    /// </summary>
    /// <returns>Null if it has hung up before that byte, as a load balancer's probe does.</returns>
    public async Task<Stream?> SecureAcceptedAsync(NetworkStream connection, CancellationToken cancellationToken)
    {
        byte[] first = new byte[1];
        try
        {
            // Waits through the stream. If the peek had to wait, .NET would poll this socket too, until it is closed.
            _ = await connection.ReadAsync(Memory<byte>.Empty, cancellationToken);
            if (await connection.Socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 0)
            {
                return null;
            }
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }

        if (first[0] == PeerTls.FirstByte)
        {
            return _tls is not null ? await _tls.AcceptAsync(connection, cancellationToken)
                : throw new InvalidDataException(
                    "it uses TLS, but the links of this member do not. Give all members the same ensemble key, or "
                    + "set Coord:PeerTls on all of them");
        }

        return _tls is null ? connection : throw new InvalidDataException(options.Key is null
            ? "it does not use TLS, but the links of this member do. Set Coord:PeerTls on that member too"
            : "it uses no ensemble key, but this member has one: give all members the same key");
    }

    private Hello Greeting(Verdict verdict, ReplicaId to) =>
        new(Hello.CurrentVersion, verdict, options.Self, to, OwnData(to), options.Cluster, Port)
        {
            Founders = _founders,
            FirstTree = options.FirstTree,
            IsFirstRun = options.IsFirstRun,
        };

    // An old copy that is its own only voter commits by itself. Its new entries must not hide that it lacks others.
    private PeerIdentity OwnData(ReplicaId to) => new(
        options.Incarnation, options.Generation, _run,
        !_hasWelcomed[to.Value] && options.IsOnlyVoter() ? _earlierIndex[to.Value] : options.LastIndex());

    // An old copy takes the members that were added since for guests. But without a key or TLS, anybody can be a guest.
    private bool MayAccuse(ReplicaId member) => admissionOf(member) switch
    {
        Admission.Peer => true,
        Admission.Guest => _tls is not null,
        _ => false,
    };

    private Verdict JudgeGreeting(Hello hello, Admission admission)
    {
        Verdict verdict = JudgeEnsemble(hello);
        if (verdict == Verdict.Welcome)
        {
            registry.Hear(hello.From, hello.Data.Incarnation);
        }

        return verdict != Verdict.Welcome ? verdict
            : hello.To != options.Self ? Verdict.OtherMember
            : admission switch
            {
                Admission.Peer => JudgeData(hello, isAnswer: false),
                Admission.Guest when hello.Port != 0 => JudgeGuest(hello, isAnswer: false),
                _ => Verdict.UnknownMember,
            };
    }

    private Verdict JudgeAnswer(Hello answer, ReplicaId expected)
    {
        Verdict verdict = JudgeEnsemble(answer);
        if (verdict != Verdict.Welcome || answer.From != expected || answer.To != options.Self)
        {
            return verdict != Verdict.Welcome ? verdict : Verdict.OtherMember;
        }

        // A low generation alone proves too little: the newest directory has one after a copy has run in its place.
        // Data cannot become an old copy while this process has them open. So a refusal after a welcome is a mistake.
        // An empty directory lacks the entries that a known id or a restore implies. Several would form a second group.
        bool hasLost = answer.Verdict == Verdict.LostEntries
            || (answer.Verdict is Verdict.OtherIncarnation or Verdict.OtherFirstTree && options.IsFirstRun
                && (MayCallEmpty(expected) || options.IsOnlyVoter()))
            || (answer.Verdict == Verdict.OtherFounders && IsEmptyBeside(answer));
        // A stranger's answer must not count later, when a real member gets its id.
        bool counts = MayAccuse(expected) || registry.Knows(expected);
        if (counts && (hasLost || answer.Verdict == Verdict.Welcome) && !_hasWelcomed[expected.Value])
        {
            WithRegistry(() => registry.NoteAnswer(expected, isRefused: hasLost));
            _hasWelcomed[expected.Value] = answer.Verdict == Verdict.Welcome;
        }

        if (answer.Verdict == Verdict.RunsAlready && !_hasWelcomed[expected.Value] && MayAccuse(expected))
        {
            _suspicion = new(expected, Environment.TickCount64 + SuspectedMs);
        }
        else if (answer.Verdict == Verdict.Welcome && _suspicion?.By == expected)
        {
            _suspicion = null;
        }

        return answer.Verdict != Verdict.Welcome ? Verdict.Welcome
            : admissionOf(expected) != Admission.Peer ? JudgeGuest(answer, isAnswer: true)
            : JudgeData(answer, isAnswer: true);
    }

    // A member with older data was put into a longer list. The new members would serve an empty tree beside its tree.
    // If clients have used theirs already, only the operator knows which one matters.
    private bool IsEmptyBeside(Hello other) => options.IsFirstRun && !other.IsFirstRun && !other.Founders.IsEmpty
        && options.Founders.Contains(other.From) && options.IsUnused();

    // An unlisted member may be left over from a group that was emptied on purpose. It must not stop the new one.
    private bool MayCallEmpty(ReplicaId member) => admissionOf(member) == Admission.Peer
        && (options.Founders.Contains(member) || options.Peers.ContainsKey(member));

    private Verdict JudgeEnsemble(Hello hello) =>
        hello.Version != Hello.CurrentVersion ? Verdict.OtherVersion
        : hello.Cluster != options.Cluster ? Verdict.OtherCluster
        : Verdict.Welcome;

    // A group begins in one way only. Members that have met are not asked again.
    private Verdict JudgeFounders(Hello hello)
    {
        // The other member's group began without this one. The zxid of the empty tree would make it look newer.
        if (hello.Data.LastIndex is > 0 and < long.MaxValue && !registry.Knows(hello.From)
            && options.HasOnlyEmptyTree() && hello.Founders == _founders && hello.FirstTree == 0)
        {
            return Verdict.OtherFounders;
        }

        bool isNew = hello.IsFirstRun || options.IsFirstRun || !registry.Knows(hello.From);
        bool tells = isNew && !hello.Founders.IsEmpty;
        // A known member with another tree has lost its directory, and the registry says so.
        bool tellsTree = !registry.Knows(hello.From);
        return !tells || _founders.IsEmpty ? Verdict.Welcome
            : hello.Founders != _founders ? Verdict.OtherFounders
            : tellsTree && hello.FirstTree != options.FirstTree ? Verdict.OtherFirstTree
            : Verdict.Welcome;
    }

    // A member that restarts may take a voter for a guest, until it has read its log.
    private Verdict JudgeGuest(Hello hello, bool isAnswer) =>
        registry.Knows(hello.From) ? JudgeData(hello, isAnswer) : JudgeFounders(hello);

    // This comes last. The registry remembers only members that passed every other check, and no guests, because they
    // have no vote.
    private Verdict JudgeData(Hello hello, bool isAnswer)
    {
        Verdict verdict = JudgeFounders(hello);
        if (verdict != Verdict.Welcome)
        {
            return verdict;
        }

        if (LinkedAs(hello.From) is { Run: not 0 } linked && hello.Data.Run != 0 && hello.Data.Run != linked.Run
            && hello.Data.Incarnation == linked.Incarnation && registry.Knows(hello.From))
        {
            return JudgeClone(hello, linked);
        }

        WithRegistry(() => verdict = AskRegistry(hello.From, hello.Data, isAnswer) switch
        {
            PeerJudgement.Welcome => Verdict.Welcome,
            PeerJudgement.OldCopy => Verdict.OldCopy,
            PeerJudgement.LostEntries => Verdict.LostEntries,
            _ => Verdict.OtherIncarnation,
        });
        return verdict;
    }

    // A clone has a higher generation, so the registry would prefer it and refuse the real member from then on. With
    // the real member's generation, it records nothing. It still tells whether the clone lacks entries.
    private Verdict JudgeClone(Hello hello, PeerIdentity linked)
    {
        PeerJudgement judgement = default;
        WithRegistry(() => judgement = registry.Judge(hello.From, hello.Data with { Generation = linked.Generation }));
        return judgement == PeerJudgement.LostEntries ? Verdict.LostEntries : Verdict.RunsAlready;
    }

    // While a member's answer is under way, its own link may report newer commits. So the answer of a welcome run
    // proves nothing about its log. A greeting does, and the member can send nothing without one.
    private PeerJudgement AskRegistry(ReplicaId member, PeerIdentity shown, bool isAnswer)
    {
        ref ulong run = ref _welcomeRun[member.Value];
        PeerJudgement judgement = registry.Judge(
            member, isAnswer && run != 0 && run == shown.Run ? shown with { LastIndex = long.MaxValue } : shown);
        run = judgement == PeerJudgement.Welcome ? shown.Run : 0;
        return judgement;
    }

    private void WithRegistry(Action use)
    {
        // If the disk hangs, each new attempt of a member would block another thread.
        if (!_registryLock.TryEnter(TimeSpan.FromSeconds(2)))
        {
            throw new IOException("this member's disk does not answer, so it cannot record the link. Check the disk");
        }

        try
        {
            use();
        }
        finally
        {
            _registryLock.Exit();
        }
    }

    private string DescribeRefusal(Hello answer) => answer.Verdict switch
    {
        Verdict.UnknownMember => "this member is not in its configuration: it was removed, or is not yet added",
        Verdict.OtherIncarnation =>
            "it knows this member with another data directory. If this member was given the wrong directory, start "
            + "it with its own, and nothing is lost. It needs a new id only if its data are lost for good",
        Verdict.OldCopy or Verdict.LostEntries =>
            "it has seen newer data of this member, so this data directory is an old copy. Unless the link comes "
            + "back at once, stop this member, put the newest directory back and start it again. If there is none, "
            + "give it an empty directory and a new id",
        Verdict.OtherFounders when answer.Founders == _founders => DescribeLateFounder(answer.From),
        Verdict.OtherFounders =>
            $"its ensemble began with the members {answer.Founders}, but this member's with {_founders}. "
            + TwoGroups,
        Verdict.OtherFirstTree => DescribeFirstTrees(answer),
        Verdict.RunsAlready => DescribeClone(options.Self),
        _ => $"it refuses this member ({answer.Verdict}); its log says more",
    };

    private static string DescribeLateFounder(ReplicaId member) =>
        $"member {member} has no data and wants to found the group, but the group has begun already. If its disk is "
        + "not mounted, mount it. Otherwise replace that member";

    private static string DescribeClone(ReplicaId member) =>
        $"another process is still linked as member {member}. After a crash, that ends within seconds. If it lasts, "
        + "one of the two runs on a copy of the data directory. Stop the copy";

    private string DescribeFirstTrees(Hello other) =>
        $"member {other.From} began with {NameOfTree(other.FirstTree)}, but this member with "
        + $"{NameOfTree(options.FirstTree)}. If both have run in this group before, mount or put back the missing "
        + "directory. If the group is new, give all first members the result of the same import or restore. If you "
        + "have neither, remove the member that lacks the data, and add it under a new id";

    private static string NameOfTree(ulong mark) => mark == 0 ? "an empty directory" : $"the imported tree {mark:x16}";

    private string Describe(Verdict verdict, Hello hello) => verdict switch
    {
        Verdict.OtherVersion =>
            $"it speaks version {hello.Version} of the peer protocol, but this member speaks {Hello.CurrentVersion}",
        Verdict.OtherCluster => $"it belongs to the ensemble '{hello.Cluster}', but this member to '{options.Cluster}'",
        Verdict.OtherMember =>
            $"an address is wrong: member {hello.From} looks for member {hello.To}, but this is member {options.Self}",
        Verdict.UnknownMember => $"member {hello.From} is not in this member's configuration",
        Verdict.OldCopy or Verdict.LostEntries =>
            $"member {hello.From} has less data than before, so its data directory is an old copy. Unless the link "
            + "comes back at once, stop it, put its newest directory back and start it again. If there is none, "
            + "remove it and add it under a new id with an empty directory",
        Verdict.OtherFounders when hello.Founders == _founders => DescribeLateFounder(options.Self),
        Verdict.OtherFounders =>
            $"the ensemble of member {hello.From} began with the members {hello.Founders}, but this member's with "
            + $"{_founders}. {TwoGroups}",
        Verdict.OtherFirstTree => DescribeFirstTrees(hello),
        Verdict.RunsAlready => DescribeClone(hello.From),
        _ =>
            $"member {hello.From} was known with another data directory. If it was given the wrong directory, start "
            + "it with its own, and nothing is lost. Only if its data are lost for good, remove it and add it "
            + "under a new id",
    };

    private sealed record Suspicion(ReplicaId By, long UntilMs);
}
