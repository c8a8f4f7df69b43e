namespace Orleans.Coord.Tcp.Tests;

/// <summary>Members that know each other by the ensemble's key, and others.</summary>
public sealed class KeyTests
{
    private const ulong Incarnation = 7;

    private static readonly EnsembleKey _key = EnsembleKey.Parse(EnsembleKey.NewText());

    [Fact]
    public async Task Members_with_the_key_talk()
    {
        // Each member reads the key by itself, and so signs a certificate of its own.
        string text = EnsembleKey.NewText();
        Member[] members = await Member.StartAllAsync([.. Member.Configure(3).Select(o => o with
        {
            Key = EnsembleKey.Parse(text),
        })]);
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

        // The dialling side gives up before it shows its own certificate.
        await Eventually.TrueAsync(() => honest.Log.Has(221, "Compare the ensemble key"), "the accepting side says so");
        await Eventually.TrueAsync(() => honest.Counters.ConnectionsMalformed.Value >= 1, "it is counted");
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
            () => plain.Log.Has(221, "Give all members the same ensemble key"), "so does the other");
        Assert.Equal(0, keyed.Registry.Calls + plain.Registry.Calls);
    }

    [Fact]
    public async Task A_stranger_is_told_nothing()
    {
        await using Member member = new Member(Member.Configure(2)[0] with { Key = _key }).Start();
        using RawPeer plain = await RawPeer.DialAsync(member.Transport.EndPoint);
        await plain.SendAsync(RawPeer.HelloOf(2, 1, Incarnation).Encode());
        Assert.Equal(0, await plain.ReadToEndAsync());
        await Eventually.TrueAsync(() => member.Counters.ConnectionsMalformed.Value == 1, "it is counted");
        Assert.Equal(0, member.Registry.Calls);
    }

    [Fact]
    public void The_key_pair_that_follows_from_a_key_never_changes()
    {
        // Computed with OpenSSL: the x of the P-256 point for the key 0, 1, ..., 31.
        const string X = "6FCDD32BBB354D1AE524D37C9455FA7962E7D63891054D0BB908F1978B0110F8";
        var derived = new EnsembleCertificate([.. Enumerable.Range(0, 32).Select(static i => (byte)i)]);
        Assert.Equal(X, Convert.ToHexString(derived.Certificate.GetPublicKey().AsSpan(1, 32)));
    }

    [Fact]
    public void Only_a_certificate_of_the_same_key_matches()
    {
        string text = EnsembleKey.NewText();
        var own = EnsembleCertificate.FromText(text);
        Assert.True(own.Matches(EnsembleCertificate.FromText($"\uFEFF{text}\r\n").Certificate));
        Assert.False(own.Matches(EnsembleCertificate.FromText(EnsembleKey.NewText()).Certificate));
        Assert.False(own.Matches(null));
    }

    [Theory]
    [InlineData("")]
    [InlineData("secret")]
    [InlineData("AAAAAAAAAAAAAAAAAAAAAA==")]
    public void What_is_no_key_is_refused(string text) =>
        Assert.Contains("32 random bytes", Assert.Throws<FormatException>(() => EnsembleKey.Parse(text)).Message);

    [Fact]
    public void A_key_may_have_a_line_end() => EnsembleKey.Parse(EnsembleKey.NewText() + "\n");
}
