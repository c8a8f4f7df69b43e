using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Mutual TLS with certificates made on the spot.</summary>
public sealed class TlsTests : IDisposable
{
    private readonly X509Certificate2 _authority = MakeAuthority("CN=ours");
    private readonly X509Certificate2 _otherAuthority = MakeAuthority("CN=theirs");

    private static X509EnhancedKeyUsageExtension ClientsOnly => new([new Oid("1.3.6.1.5.5.7.3.2")], false);

    public void Dispose()
    {
        _authority.Dispose();
        _otherAuthority.Dispose();
    }

    [Fact]
    public async Task Members_with_certificates_of_their_authority_talk()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        Member[] members = await Member.StartAllAsync(
            [.. options.Select(o => o with { Tls = TrustAuthority(_authority) })]);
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

    [Theory]
    [InlineData("a.example", "", true)]
    [InlineData("B.example", "b.example", true)]
    [InlineData("10.0.0.2", "10.0.0.2", true)]
    [InlineData("d.coord.example", "*.coord.example", true)]
    [InlineData("shop.example", "*", true)]
    [InlineData("shop.example", "b.example", false)]
    [InlineData("shopcoord.example", "*.coord.example", false)]
    [InlineData("*.example", "b.example", false)]
    public void A_server_certificate_of_the_authority_is_a_members_only_by_its_name(
        string host, string known, bool isMember)
    {
        using X509Certificate2 own = Issue(_authority, host: "a.example");
        using X509Certificate2 shown = Issue(_authority, host: host);
        var trust = new PeerTrust(
            new() { Certificate = own, TrustedAuthorities = [_authority], MemberNames = [known] });

        string? refusal = trust.Refuse(shown, sent: null);

        Assert.Equal(isMember, refusal is null);
        Assert.True(isMember || refusal!.Contains($"'{host}', which is not the name of a member"), refusal);
    }

    [Fact]
    public async Task A_certificate_of_another_authority_is_refused_both_ways()
    {
        using X509Certificate2 theirs = Issue(_otherAuthority);
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member honest = new Member(options[0] with { Tls = TrustAuthority(_authority) }).Start();
        await using Member impostor = new Member(options[1] with
        {
            // It trusts the honest one; it is not trusted by it.
            Tls = new(new PeerTlsOptions { Certificate = theirs, TrustedAuthorities = [_authority] }),
        }).Start();
        const string Reason = "issued by 'CN=theirs', is not trusted";
        await Eventually.TrueAsync(() => honest.Log.Has(221, Reason), "the impostor's call is refused");
        await Eventually.TrueAsync(() => honest.Log.Has(212, Reason), "the impostor is not called");
        await Eventually.TrueAsync(() => impostor.Observer.UnreachableCount(1) >= 2, "it stays outside");
        Assert.Equal(0, honest.Registry.Calls);
        Assert.False(impostor.Transport.IsLinkedTo(new ReplicaId(1)));
        Assert.False(honest.Transport.IsLinkedTo(new ReplicaId(2)));
    }

    [Fact]
    public async Task An_application_with_a_certificate_of_the_members_authority_cannot_pose_as_a_member()
    {
        using X509Certificate2 application = Issue(_authority, isClient: true);
        PeerTransportOptions options = Member.Configure(2)[0] with { Tls = TrustAuthority(_authority) };
        await using Member honest = new Member(options).Start();
        using var socket = new TcpClient();
        await socket.ConnectAsync(honest.Transport.EndPoint);
        await using var stream = new SslStream(socket.GetStream());
        Task dialling = stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            ClientCertificates = [application],
            RemoteCertificateValidationCallback = static (_, shown, _, _) => shown?.Subject == "CN=member",
        });
        await Task.WhenAny(dialling);
        await Eventually.TrueAsync(() => honest.Log.Has(221, "is for clients only"), "it is refused");
        Assert.Null(honest.Options.Tls!.Current.Trust.RefuseClient(application, null));
        Assert.Contains("for clients only", Assert.Throws<ArgumentException>(() => NoTrust(application)).Message);
    }

    [Fact]
    public void An_authority_for_clients_cannot_make_a_member()
    {
        using X509Certificate2 forClients = MakeAuthority("CN=applications", _authority, isForClients: true);
        using X509Certificate2 leaf = Issue(forClients);
        var trust = new PeerTrust(new PeerTlsOptions
        {
            Certificate = Issue(_authority), Intermediates = [forClients], TrustedAuthorities = [_authority],
        });
        Assert.Null(trust.RefuseClient(leaf, null));
        Assert.Contains("'CN=applications' is for clients only", trust.Refuse(leaf, null));
    }

    [Fact]
    public async Task Members_link_although_each_has_another_intermediate_authority()
    {
        PeerCertificates Below(string name)
        {
            X509Certificate2 issuer = MakeAuthority(name, _authority);
            return new(new PeerTlsOptions
            {
                Certificate = Issue(issuer), Intermediates = [issuer], TrustedAuthorities = [_authority],
            });
        }

        PeerTransportOptions[] options = Member.Configure(2);
        Member[] members = await Member.StartAllAsync(
            options[0] with { Tls = Below("CN=last year") }, options[1] with { Tls = Below("CN=this year") });
        await members[0].TalkToAsync(members[1]);
        await members[0].DisposeAsync();
        await members[1].DisposeAsync();
    }

    [Fact]
    public async Task A_member_without_TLS_is_refused_by_one_with_it()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member secure = new Member(options[0] with { Tls = TrustAuthority(_authority) }).Start();
        await using Member plain = new Member(options[1]).Start();
        await Eventually.TrueAsync(() => secure.Counters.ConnectionsMalformed.Value >= 1, "its call is refused");
        await Eventually.TrueAsync(() => secure.Log.Has(221, "it does not use TLS"), "the log says why");
        await Eventually.TrueAsync(() => plain.Log.Has(221, "it uses TLS, but"), "the other one's too");
        await Eventually.TrueAsync(() => secure.Observer.UnreachableCount(2) >= 1, "calling it fails");
        await Eventually.TrueAsync(() => plain.Observer.UnreachableCount(1) >= 1, "calling the secure one fails");
        Assert.Equal(0, secure.Registry.Calls + plain.Registry.Calls);
    }

    [Fact]
    public void Options_that_cannot_work_are_refused_with_a_sentence()
    {
        PeerTransportOptions options = Member.Configure(2)[0];
        using X509Certificate2 certificate = Issue(_authority);
        using X509Certificate2 publicOnly = X509CertificateLoader.LoadCertificate(certificate.RawData);
        Assert.Contains(
            "TLS needs a trusted authority",
            Assert.Throws<ArgumentException>(() => new Member(options with { Tls = NoTrust(certificate) })).Message);
        Assert.Contains(
            "without its private key",
            Assert.Throws<ArgumentException>(() => new Member(options with { Tls = NoTrust(publicOnly) })).Message);
    }

    // What an operator does: all members trust both authorities, then each gets a certificate of the new one, then the
    // old one is taken away.
    [Fact]
    public async Task Members_take_new_certificates_one_after_the_other_and_stay_linked()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        var files = new ConcurrentDictionary<int, PeerTlsOptions>();
        for (int i = 0; i < 3; i++)
        {
            int self = i;
            var first = new PeerTlsOptions { Certificate = Issue(_authority), TrustedAuthorities = [_authority] };
            options[i] = options[i] with
            {
                Tls = new(first, () => files.TryRemove(self, out PeerTlsOptions? next) ? next : null)
                {
                    LookAgainMs = 0,
                },
            };
        }

        Member[] members = await Member.StartAllAsync(options);
        PeerTlsOptions[] steps =
        [
            new() { Certificate = Issue(_authority), TrustedAuthorities = [_authority, _otherAuthority] },
            new() { Certificate = Issue(_otherAuthority), TrustedAuthorities = [_authority, _otherAuthority] },
            new() { Certificate = Issue(_otherAuthority), TrustedAuthorities = [_otherAuthority] },
        ];
        foreach ((PeerTlsOptions step, int done) in steps.Select((step, number) => (step, number + 1)))
        {
            for (int i = 0; i < 3; i++)
            {
                files[i] = step;
                Member changed = members[i];
                options[i].Tls!.Look();
                Assert.Equal(done, changed.Log.Count(227));
                await members[i].TalkToAsync(members[(i + 1) % 3]);
            }
        }

        Assert.All(members, member => Assert.Equal(0, member.Log.Count(211)));
        await members[2].DisposeAsync();
        await using (Member again = new Member(options[2] with { Generation = 2 }).Start())
        {
            await Eventually.TrueAsync(
                () => members[0].Transport.IsLinkedTo(again.Options.Self), "a new link has the new certificates");
            await again.TalkToAsync(members[0]);
        }

        await members[0].DisposeAsync();
        await members[1].DisposeAsync();
    }

    [Fact]
    public async Task Certificates_that_cannot_be_used_leave_the_old_ones_and_are_told_of_once()
    {
        int asked = 0;
        PeerTransportOptions[] options = Member.Configure(2);
        options[0] = options[0] with
        {
            Tls = new(
                new PeerTlsOptions { Certificate = Issue(_authority), TrustedAuthorities = [_authority] },
                () =>
                {
                    asked++;
                    throw new InvalidOperationException("a broken file");
                })
            {
                LookAgainMs = 0,
            },
        };
        options[1] = options[1] with { Tls = TrustAuthority(_authority) };
        Member[] members = await Member.StartAllAsync(options);
        await Eventually.TrueAsync(() => Volatile.Read(ref asked) >= 2, "it was tried again");
        Assert.Equal(1, members[0].Log.Count(228));
        await members[1].DisposeAsync();
        await using Member again = new Member(options[1] with { Generation = 2 }).Start();
        await Eventually.TrueAsync(() => members[0].Transport.IsLinkedTo(again.Options.Self), "the old one serves on");
        await members[0].DisposeAsync();
    }

    [Fact]
    public async Task Nothing_is_downloaded_from_an_address_in_a_strangers_certificate()
    {
        using var bait = new TcpListener(IPAddress.Loopback, 0);
        bait.Start();
        using X509Certificate2 theirs = Issue(_otherAuthority, $"http://{bait.LocalEndpoint}/issuer");
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member honest = new Member(options[0] with { Tls = TrustAuthority(_authority) }).Start();
        await using Member impostor = new Member(options[1] with
        {
            Tls = new(new PeerTlsOptions { Certificate = theirs, TrustedAuthorities = [_authority] }),
        }).Start();
        await Eventually.TrueAsync(
            () => bait.Pending() || (honest.Log.Has(221, "CN=theirs") && honest.Log.Has(212, "CN=theirs")),
            "both handshakes have ended");
        Assert.False(bait.Pending());
    }

    [Fact]
    public async Task A_strangers_handshake_cannot_go_on_without_end()
    {
        // Three records of 16 KiB. The first one announces a hello of 128 KiB.
        byte[] record = [0x16, 3, 1, 0x40, 0, 1, 2, 0, 0, .. new byte[(16 << 10) - 4]];
        await using Member honest = new Member(Member.Configure(2)[0] with
        {
            Tls = TrustAuthority(_authority), HandshakeTimeout = Eventually.Patience,
        }).Start();
        using RawPeer stranger = await RawPeer.DialAsync(honest.Transport.EndPoint);
        await stranger.SendAsync([.. record, .. record, .. record]);
        await Eventually.TrueAsync(() => honest.Log.Has(221, "handshake is too long"), "it is refused");
    }

    private static PeerCertificates NoTrust(X509Certificate2 own) => new(new PeerTlsOptions { Certificate = own });

    private static PeerCertificates TrustAuthority(X509Certificate2 authority) =>
        new(new PeerTlsOptions { Certificate = Issue(authority), TrustedAuthorities = [authority] });

    private static X509Certificate2 MakeAuthority(
        string name, X509Certificate2? above = null, bool isForClients = false)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        if (isForClients)
        {
            request.CertificateExtensions.Add(ClientsOnly);
        }

        if (above is null)
        {
            return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(10));
        }

        using X509Certificate2 signed = request.Create(above, above.NotBefore, above.NotAfter, [5]);
        return signed.CopyWithPrivateKey(key);
    }

    private static X509Certificate2 Issue(
        X509Certificate2 authority, string? issuerUrl = null, bool isClient = false, string? host = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=member", key, HashAlgorithmName.SHA256);
        if (isClient)
        {
            request.CertificateExtensions.Add(ClientsOnly);
        }

        if (host is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            Action add = IPAddress.TryParse(host, out IPAddress? address)
                ? () => names.AddIpAddress(address)
                : () => names.AddDnsName(host);
            add();
            request.CertificateExtensions.Add(names.Build());
        }

        if (issuerUrl is not null)
        {
            request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension(null, [issuerUrl]));
        }

        using X509Certificate2 certificate = request.Create(
            authority, DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(9), [1, 2, 3, 4]);
        return certificate.CopyWithPrivateKey(key);
    }
}
