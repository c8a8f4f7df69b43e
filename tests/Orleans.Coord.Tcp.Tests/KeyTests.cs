using System.Net.Sockets;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Members that know each other by the ensemble's key, and others.</summary>
public sealed class KeyTests
{
    private const ulong Incarnation = 7;

    private static readonly EnsembleKey _key = EnsembleKey.Parse(EnsembleKey.NewText());

    [Fact]
    public async Task Members_with_the_key_talk()
    {
        Member[] members = await Member.StartAllAsync([.. Member.Configure(3).Select(o => o with { Key = _key })]);
        byte[] envelope = new byte[3_000_000];
        new Random(4).NextBytes(envelope);
        members[0].Transport.Send(new ReplicaId(3), envelope);
        members[0].Send(3, "and a short one");
        members[0].Flush();
        await Eventually.TrueAsync(() => members[2].Observer.Count == 2, "both came");
        Assert.True(members[2].Observer.All[0].Envelope.Span.SequenceEqual(envelope));
        await members[1].TalkToAsync(members[0]);
        foreach (Member member in members)
        {
            await member.DisposeAsync();
        }
    }

    [Fact]
    public async Task Another_key_is_refused_by_both_sides_and_nothing_is_said()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member honest = new Member(options[0] with { Key = _key }).Start();
        await using Member impostor = new Member(options[1] with
        {
            Key = EnsembleKey.Parse(EnsembleKey.NewText()),
        }).Start();
        await Eventually.TrueAsync(
            () => impostor.Log.Has(212, "its ensemble key is not the same as this member's"), "the impostor finds out");
        await Eventually.TrueAsync(
            () => honest.Log.Has(212, "its ensemble key is not the same as this member's"), "the honest one too");
        await Eventually.TrueAsync(() => honest.Log.Has(221, "another ensemble key"), "the accepting side says why");
        await Eventually.TrueAsync(() => honest.Counters.ConnectionsMalformed >= 1, "it is counted");
        Assert.Equal(0, honest.Registry.Calls + impostor.Registry.Calls);
        Assert.False(honest.Transport.IsLinkedTo(new ReplicaId(2)));
        Assert.False(impostor.Transport.IsLinkedTo(new ReplicaId(1)));
    }

    [Fact]
    public async Task A_member_without_the_key_is_refused_and_told_what_to_do()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member keyed = new Member(options[0] with { Key = _key }).Start();
        await using Member plain = new Member(options[1]).Start();
        await Eventually.TrueAsync(
            () => keyed.Log.Has(221, "it uses no ensemble key, but this member has one"), "one side says so");
        await Eventually.TrueAsync(
            () => plain.Log.Has(221, "it uses an ensemble key, but this member has none"), "so does the other");
        Assert.Equal(0, keyed.Registry.Calls + plain.Registry.Calls);
    }

    [Fact]
    public async Task A_stranger_is_told_nothing_but_random_bytes()
    {
        await using Member member = new Member(Member.Configure(2)[0] with { Key = _key }).Start();
        using RawPeer plain = await RawPeer.DialAsync(member.Transport.EndPoint);
        await plain.SendAsync(RawPeer.HelloOf(2, 1, Incarnation).Encode());
        Assert.Equal(0, await plain.ReadToEndAsync());

        using RawPeer knocking = await RawPeer.DialAsync(member.Transport.EndPoint);
        await knocking.SendAsync(Opening());
        byte[] answer = new byte[KeyExchange.AnswerBytes];
        await knocking.ReadFullyAsync(answer);

        // It repeats what it saw of another connection, or invents something: no answer to that.
        await knocking.SendAsync(new byte[200]);
        Assert.Equal(0, await knocking.ReadToEndAsync());
        Assert.DoesNotContain(Member.Cluster, System.Text.Encoding.ASCII.GetString(answer));
        await Eventually.TrueAsync(() => member.Counters.ConnectionsMalformed == 2, "both are counted");
        Assert.Equal(0, member.Registry.Calls);
    }

    [Fact]
    public async Task A_recorded_connection_cannot_be_played_again()
    {
        using var recorded = new MemoryStream();
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member member = new Member(options[0] with { Key = _key }).Start();
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(member.Transport.EndPoint);
        await using (var tee = new RecordingStream(new NetworkStream(socket, ownsSocket: true), recorded))
        {
            Stream sealedStream = await KeyExchange.DialAsync(tee, _key, CancellationToken.None);
            await sealedStream.WriteAsync(RawPeer.HelloOf(2, 1, Incarnation).Encode());
            Assert.Equal(Verdict.Welcome, (await Hello.ReadAsync(sealedStream, CancellationToken.None)).Verdict);
            await sealedStream.WriteAsync(RawPeer.Frame(42));
            await Eventually.TrueAsync(() => member.Observer.Count == 1, "it was heard");
        }

        using RawPeer again = await RawPeer.DialAsync(member.Transport.EndPoint);
        await again.SendAsync(recorded.ToArray());
        Assert.InRange(await again.ReadToEndAsync(), 0, KeyExchange.AnswerBytes);
        await Eventually.TrueAsync(
            () => member.Log.Has(221, "was not sealed with the ensemble's key"), "it is noticed");
        Assert.Equal(1, member.Observer.Count);
    }

    [Theory]
    [InlineData("")]
    [InlineData("secret")]
    [InlineData("AAAAAAAAAAAAAAAAAAAAAA==")]
    public void What_is_no_key_is_refused(string text) =>
        Assert.Contains("32 random bytes", Assert.Throws<FormatException>(() => EnsembleKey.Parse(text)).Message);

    [Fact]
    public void A_key_may_have_a_line_end() => EnsembleKey.Parse(EnsembleKey.NewText() + "\n");

    private static byte[] Opening()
    {
        byte[] bytes = new byte[KeyExchange.OpeningBytes];
        "OCPK"u8.CopyTo(bytes);
        bytes[5] = 1;
        bytes[7] = KeyExchange.OpeningBytes;
        return bytes;
    }

    /// <summary>Keeps what was written.</summary>
    private sealed class RecordingStream(Stream inner, MemoryStream record) : Stream
    {
        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            record.Write(buffer.Span);
            return inner.WriteAsync(buffer, cancellationToken);
        }

        public override void Flush() => inner.Flush();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
