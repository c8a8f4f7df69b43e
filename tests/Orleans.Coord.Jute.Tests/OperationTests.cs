using System.Text;

namespace Orleans.Coord.Jute.Tests;

/// <summary>Each operation has a row in the table, and its record is read as it was written.</summary>
public sealed class OperationTests
{
    // Each has a record that no other operation has; its reader and writer stand in one place.
    private static readonly OpCode[] _own =
    [
        OpCode.CreateSession, OpCode.Reconfig, OpCode.Auth, OpCode.Sasl, OpCode.SetWatches, OpCode.SetWatches2,
        OpCode.GetChanges, OpCode.GetTurn, OpCode.TransferLeadership, OpCode.EndSession,
        OpCode.Traced,
        OpCode.ListPage, OpCode.DisconnectGrace,
    ];

    public static TheoryData<OpCode> Operations => [.. Operation.All.Select(row => row.Code)];

    [Fact]
    public void Every_operation_has_one_row()
    {
        IEnumerable<OpCode> expected = Enum.GetValues<OpCode>().Except([OpCode.Error, OpCode.Notification]);
        Assert.Equal(expected.Order(), Operation.All.Select(row => row.Code).Order());
        Assert.All(Operation.All, row => Assert.Same(row, Operation.Of(row.Code)));
    }

    [Theory]
    [InlineData(int.MinValue)]
    [InlineData(-12)]
    [InlineData((int)OpCode.Error)]
    [InlineData((int)OpCode.Notification)]
    [InlineData(10)]
    [InlineData(499)]
    [InlineData(1000)]
    [InlineData(1099)]
    [InlineData(int.MaxValue)]
    public void A_number_without_a_row_is_unknown(int code) =>
        Assert.Equal((OperationKind.Unknown, "NA"), (Operation.Of((OpCode)code).Kind, Operation.Of((OpCode)code).Name));

    [Fact]
    public void Operations_have_the_names_that_ZooKeepers_cons_shows()
    {
        const string names = "-11 CLOS, -10 SESS, 1 CREA, 2 DELE, 3 EXIS, 4 GETD, 5 SETD, 6 GETA, 7 SETA, 8 GETC, "
            + "9 SYNC, 11 PING, 12 GETC, 13 CHEC, 14 MULT, 15 CREA, 16 RECO, 17 CHKW, 18 REMW, 19 CREA, 20 DELE, "
            + "21 CREA, 22 MLTR, 100 NA, 101 SETW, 102 NA, 103 GETE, 104 GETACN, 105 STW2, 106 ADDW, 107 HOMI";
        Assert.Equal(
            names,
            string.Join(", ", Operation.All.Where(row => (int)row.Code < 500).OrderBy(row => row.Code)
                .Select(row => $"{(int)row.Code} {row.Name}")));
        Assert.All(Operation.All, row => Assert.InRange(row.Name.Length, 2, 6));
    }

    [Theory]
    [MemberData(nameof(Operations))]
    public void A_row_agrees_with_itself(OpCode code)
    {
        Operation row = Operation.Of(code);
        bool isWrite = row.Kind == OperationKind.Write;
        Assert.True(isWrite || !(row.MayStandInMulti || row.Creates || row.MayBeNumbered || row.FreesRoom));
        Assert.True(row.Kind == OperationKind.Read || !row.MayStandInMultiRead);
        Assert.True(row.Record == RequestRecord.Create || !row.Creates);
        Assert.Equal(_own.Contains(code), row.Record == RequestRecord.Own);
        Assert.InRange(row.Level, 1, 4);
    }

    [Theory]
    [MemberData(nameof(Operations))]
    public void A_record_is_read_to_its_end(OpCode code)
    {
        var random = new SplitMix64((ulong)(int)code);
        for (int i = 0; i < 200; i++)
        {
            var body = new JuteWriter();
            if (!TryFill(code, body, random))
            {
                return;
            }

            var reader = new JuteReader(body.Written);
            Read(code, ref reader);
            Assert.False(reader.Failed);
            Assert.True(reader.Rest.IsEmpty);
        }
    }

    [Fact]
    public void Records_that_a_client_writes_are_those_that_the_server_reads()
    {
        var writer = new JuteWriter();
        Acl[] acl = [new Acl(Permissions.Read, "world", "anyone")];
        PathRequest.Write(writer, "/ä");
        WatchedPathRequest.Write(writer, "/b", watch: true);
        NumberedPathRequest.Write(writer, "/c", -7);
        SetDataRequest.Write(writer, "/d", [1, 2], 3);
        SetAclRequest.Write(writer, "/e", acl, 4);
        CreateRequest.Write(writer, OpCode.CreateTtl, "/f", [5], acl, flags: 5, ttlMs: 6);
        FilteredListRequest.Write(writer, "/g", which: 2);

        var reader = new JuteReader(writer.Written);
        Assert.Equal("/ä", reader.ReadText());
        WatchedPathRequest watched = WatchedPathRequest.Read(ref reader);
        Assert.Equal(("/b", true), (Text(watched.Path), watched.Watch));
        NumberedPathRequest numbered = NumberedPathRequest.Read(ref reader);
        Assert.Equal(("/c", -7), (Text(numbered.Path), numbered.Number));
        SetDataRequest data = SetDataRequest.Read(ref reader);
        Assert.Equal(("/d", 2, 3), (Text(data.Path), data.Data.Length, data.Version));
        SetAclRequest list = SetAclRequest.Read(ref reader);
        var entries = new JuteReader(list.Acl);
        Assert.Equal(acl, entries.ReadAcl());
        Assert.Equal(("/e", 4), (Text(list.Path), list.Version));
        CreateRequest create = CreateRequest.Read(OpCode.CreateTtl, ref reader);
        Assert.Equal(("/f", 1, 5, 6L), (Text(create.Path), create.Data.Length, create.Flags, create.TtlMs));
        Assert.Equal(("/g", false, (byte)2), (reader.ReadText(), reader.ReadBool(), reader.ReadByte()));
        Assert.True(reader.Rest.IsEmpty && !reader.Failed);
    }

    private static string Text(ReadOnlySpan<byte> path) => Encoding.UTF8.GetString(path);

    // False: the operation has no body, or a record of its own.
    private static bool TryFill(OpCode code, JuteWriter body, SplitMix64 random)
    {
        RequestRecord record = Operation.Of(code).Record;
        if (record is RequestRecord.None or RequestRecord.Own)
        {
            return false;
        }

        if (record == RequestRecord.Multi)
        {
            FillMulti(code, body, random);
            return true;
        }

        if (record == RequestRecord.Wrapped)
        {
            new WrappedRequest
            {
                Number = code == OpCode.Numbered ? random.Below(100) : 0,
                LowestUnanswered = code == OpCode.Numbered ? random.Below(100) : 0,
                Op = OpCode.SetData,
            }.Write(code, body);
            return true;
        }

        // A null path stands on the wire as a length of −1; setACL alone takes no notice of it.
        WriteBuffer(body, random, mayBeNull: record != RequestRecord.SetAcl);
        switch (record)
        {
            case RequestRecord.WatchedPath:
                body.WriteBool(random.Below(2) == 0);
                break;
            case RequestRecord.NumberedPath:
                body.WriteInt(random.Below(1000));
                break;
            case RequestRecord.SetData:
                WriteBuffer(body, random, mayBeNull: true);
                body.WriteInt(random.Below(1000));
                break;
            case RequestRecord.Create:
                WriteBuffer(body, random, mayBeNull: true);
                WriteAcl(body, random);
                body.WriteInt(random.Below(7));
                if (code == OpCode.CreateTtl)
                {
                    body.WriteLong(random.Below(10_000));
                }

                break;
            case RequestRecord.SetAcl:
                WriteAcl(body, random);
                body.WriteInt(random.Below(1000));
                break;
            case RequestRecord.FilteredList:
                body.WriteBool(random.Below(2) == 0);
                body.WriteByte((byte)random.Below(3));
                if (code == OpCode.FilteredListWithStatsAndData)
                {
                    body.WriteBool(random.Below(2) == 0);
                    body.WriteBool(random.Below(2) == 0);
                }

                break;
            case RequestRecord.CheckStat:
                body.WriteInt(random.Below(1000));
                body.WriteStat(default(Stat) with { Czxid = random.Below(99), Version = random.Below(9) });
                break;
        }

        return true;
    }

    private static void FillMulti(OpCode code, JuteWriter body, SplitMix64 random)
    {
        Operation[] parts = [.. Operation.All.Where(
            row => code == OpCode.Multi ? row.MayStandInMulti : row.MayStandInMultiRead)];
        Assert.NotEmpty(parts);
        for (int left = random.Below(4); left > 0; left--)
        {
            OpCode part = parts[random.Below(parts.Length)].Code;
            MultiHeader.Write(body, part, done: false);
            Assert.True(TryFill(part, body, random));
        }

        MultiHeader.Write(body, OpCode.Error, done: true);
    }

    private static void Read(OpCode code, ref JuteReader reader)
    {
        switch (Operation.Of(code).Record)
        {
            case RequestRecord.Path:
                reader.ReadText();
                break;
            case RequestRecord.WatchedPath:
                WatchedPathRequest.Read(ref reader);
                break;
            case RequestRecord.NumberedPath:
                NumberedPathRequest.Read(ref reader);
                break;
            case RequestRecord.Create:
                CreateRequest.Read(code, ref reader);
                break;
            case RequestRecord.SetData:
                SetDataRequest.Read(ref reader);
                break;
            case RequestRecord.SetAcl:
                SetAclRequest.Read(ref reader);
                break;
            case RequestRecord.FilteredList:
                FilteredListRequest.Skip(code, ref reader);
                break;
            case RequestRecord.CheckStat:
                CheckStatRequest.Read(ref reader);
                break;
            case RequestRecord.Wrapped:
                WrappedRequest.Read(code, ref reader);
                break;
            case RequestRecord.Multi:
                ReadMulti(ref reader);
                break;
            default:
                Assert.Fail($"{code} has a record that this test does not know");
                break;
        }
    }

    private static void ReadMulti(ref JuteReader reader)
    {
        for (OpCode part = MultiHeader.Read(ref reader); part != OpCode.Error; part = MultiHeader.Read(ref reader))
        {
            Assert.False(reader.Failed);
            Read(part, ref reader);
        }
    }

    private static void WriteBuffer(JuteWriter body, SplitMix64 random, bool mayBeNull) => body.WriteBufferOrNull(
        "/some/path"u8[..random.Below(11)], isNull: mayBeNull && random.Below(5) == 0);

    private static void WriteAcl(JuteWriter body, SplitMix64 random) => body.WriteAcl(
        [.. Enumerable.Range(0, random.Below(3)).Select(_ => new Acl((Permissions)random.Below(32), "ip", "1.2.3.4"))]);
}
