using System.Text;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary><c>coord settings --from zoo.cfg</c>.</summary>
public sealed class ZooCfgTests : IDisposable
{
    private const string Ensemble = """
        # The number of milliseconds of each tick
        tickTime=1500
        initLimit=10
        dataDir=FOLDER
        clientPort = 2182
        maxClientCnxns:77
        4lw.commands.whitelist=stat, \
            ruok
        snapSizeLimitInKb=1024
        jute.maxbuffer=0x400000
        minSessionTimeout=-1
        admin.serverPort=9990
        server.1=zk1.example:2888:3888
        server.2=zk2.example:2888:3888
        server.3=[2001:db8::3]:2888:3888
        someone.elses=secret
        """;

    // In a zoo.cfg, a backslash would be an escape.
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-zoocfg-").FullName.Replace('\\', '/');
    private readonly StringWriter _output = new();
    private readonly StringWriter _notes = new();

    public void Dispose()
    {
        Directory.Delete(_folder, recursive: true);
        _output.Dispose();
        _notes.Dispose();
    }

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-16", "\r\n")]
    public void A_members_file_becomes_settings_that_a_silo_reads(string encoding, string lineEnd)
    {
        Write("myid", "2\r\n");
        CoordSettings settings = Translate(Ensemble.ReplaceLineEndings(lineEnd), Encoding.GetEncoding(encoding));
        Assert.Equal(
            (1500, 2182, "*", 77, "stat,ruok,srvr", 1 << 20, 4 << 20, 0, 9990),
            (settings.TickTimeMs, settings.ClientPort, settings.ClientAddress, settings.MaxClientConnections,
                settings.FourLetterWords, settings.SnapshotLogBytes, settings.MaxFrameBytes,
                settings.MinSessionTimeoutMs, settings.AdminPort));
        Assert.Equal(
            ("zk2.example:2888", "1=zk1.example:2888,2=zk2.example:2888,3=[2001:db8::3]:2888", _folder + "-coord"),
            (settings.MemberAddress, ClusterList.Of(settings).ToString(), settings.DataDirectory));
        AssertNotes(
            "line 3: initLimit has no counterpart: ", "is a volume or a mount", "Open 11111 and 30000",
            $"coord import --from-data {_folder} --data d1 --data d2 --data d3 --voters 1,2,3",
            "line 16: someone.elses has no counterpart.", "coord key new");
        Assert.DoesNotContain("secret", _notes.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_dynamic_file_gives_the_members_and_the_port_for_clients()
    {
        Write("zoo.cfg.dynamic.100000000", """
            server.0=127.0.0.1:2888:3888:participant;0.0.0.0:2181
            server.1=127.0.0.1:2889:3889|10.0.0.1:2889:3889:participant;127.0.0.1:2182
            server.300=127.0.0.1:2890:3890:observer;2183
            version=100000000
            """);
        const string Text = "reconfigEnabled=true\ndynamicConfigFile=/elsewhere/zoo.cfg.dynamic.100000000";
        CoordSettings settings = Translate(Text, myid: 1);
        Assert.Equal(
            ("2=127.0.0.1:2888,1=127.0.0.1:2889", "127.0.0.1:2889", 2182, "127.0.0.1", true, false, 0),
            (settings.Cluster, settings.MemberAddress, settings.ClientPort, settings.ClientAddress,
                settings.ReconfigEnabled, settings.Join, settings.AdminPort));
        AssertNotes(
            "line 1: server.0 has become member 2", "line 2: server.1 has several addresses",
            "line 3: server.300 is an observer", "Several servers share this machine");

        settings = Translate(Text, myid: 300);
        Assert.Equal(("127.0.0.1:2890", 2183, true), (settings.MemberAddress, settings.ClientPort, settings.Join));
    }

    [Fact]
    public void A_server_that_calls_itself_a_wildcard_gets_Members()
    {
        CoordSettings settings = Translate(
            "server.1=0.0.0.0:2888:3888;2181\nserver.2=b:2888:3888;2181\nserver.3=c:2888:3888:observer", myid: 1);
        Assert.Equal(
            ("1=0.0.0.0:2888;2181,2=b:2888;2181", 1, ""), (settings.Members, settings.ReplicaId, settings.Cluster));
        AssertNotes("line 1: server.1 does not say where", "coord member add '3=c:2888' --observer");
    }

    [Fact]
    public void The_file_of_ZooKeepers_image_keeps_its_volume_and_its_defaults()
    {
        CoordSettings settings = Translate("dataDir=/data\nserver.1=localhost:2888:3888;2181");
        Assert.Equal(
            ("/data/coord-data", 8080, 3000, "", "", ""),
            (settings.DataDirectory, settings.AdminPort, settings.TickTimeMs, settings.Cluster, settings.Members,
                settings.EnsembleKeyFile));
        AssertNotes("Keep that folder", "AdminPort keeps that", "MaxClientConnections", "ReadOnlyMode");
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("enforceQuota=true", true)]
    public void Hard_quotas_mean_what_they_meant(string line, bool isEnforced) =>
        Assert.Equal(isEnforced, Translate($"clientPort=2181\n{line}").EnforceQuota);

    [Theory]
    [InlineData("admin.enableServer=false", 0, "")]
    [InlineData("metricsProvider.httpPort=7000", 7000, "the commands have moved")]
    [InlineData("admin.serverAddress=127.0.0.1\nadmin.serverPort=9990", 0, "set AdminPort to 9990")]
    [InlineData("admin.serverAddress=10.0.0.1\nclientPortAddress=10.0.0.1", 8080, "AdminPort keeps that")]
    public void The_admin_port_is_kept_or_named_and_never_opened_wider(string lines, int port, string note)
    {
        Assert.Equal(port, Translate("clientPort=2181\n" + lines).AdminPort);
        AssertNotes(note);
    }

    [Theory]
    [InlineData("mntr, reqs,", "mntr,srvr", "has reqs, which ZooKeeper ignores")]
    [InlineData("", "srvr", "")]
    [InlineData(" * ", "*", "")]
    public void The_whitelist_allows_what_it_allows_in_ZooKeeper(string list, string words, string note)
    {
        Assert.Equal(words, Translate("4lw.commands.whitelist=" + list).FourLetterWords);
        AssertNotes(note);
    }

    [Fact]
    public void A_secured_server_stays_secured()
    {
        const string Text = """
            secureClientPort=2281
            ssl.keyStore.location=/etc/zk/keys.jks
            ssl.keyStore.password=p\=w
            ssl.trustStore.location=/etc/zk/trust.jks
            authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
            sessionRequireClientSASLAuth=true
            kerberos.removeHostFromPrincipal=true
            superUser=zookeeper
            superUser.1=ops
            DigestAuthenticationProvider.digestAlg=SHA-256
            skipACL=yes
            """;
        CoordSettings settings = Translate(Text, more: KeyValuePair.Create("Coord:Kerberos:Keytab", (string?)"k"));
        Assert.Equal(
            (2281, true, "/etc/zk/keys.p12", "p=w", "/etc/zk/trust.pem", "sasl", true, "zookeeper,ops", "SHA-256"),
            (settings.ClientPort, settings.ClientTls.Only, settings.ClientTls.Certificate, settings.ClientTls.Password,
                settings.ClientTls.Authorities, settings.RequireAuth, settings.Kerberos.RemoveHost,
                settings.Sasl.SuperUser, settings.DigestAlgorithm));
        AssertNotes(
            "keytool -importkeystore", "line 5: authProvider.1 has its users in the JAAS file", "line 11: skipACL",
            "Mend this before the first start: Setting Coord:Sasl:SuperUser");
    }

    [Theory]
    [InlineData("\ntickTime=2000 # two seconds", "line 2: tickTime is '2000 # two seconds'; it must be a whole number")]
    [InlineData("clientPort=99999", "line 1: clientPort is '99999'; it must be a number from 0 to 65535")]
    [InlineData("reconfigEnabled=yes", "true or false")]
    [InlineData("server.1=a:2888", "line 1: server.1 is 'a:2888'; it must be HOST:PORT:PORT")]
    [InlineData("server.1=a:1:2\nserver.2=b:1:2", "--myid N")]
    [InlineData("dynamicConfigFile=gone", "a file that exists")]
    [InlineData("{ \"Coord\": {} }", "this is no zoo.cfg")]
    public void What_cannot_be_translated_is_refused_and_nothing_is_written(string text, string reason)
    {
        Assert.Equal(1, SettingsCommand.Run(Write("zoo.cfg", text), null, _output, _notes));
        AssertNotes(reason);
        Assert.Empty(_output.ToString());
    }

    private void AssertNotes(params string[] parts) =>
        Assert.All(parts, part => Assert.Contains(part, _notes.ToString(), StringComparison.Ordinal));

    private string Write(string name, string text, Encoding? encoding = null)
    {
        string file = Path.Combine(_folder, name);
        File.WriteAllText(file, text.Replace("FOLDER", _folder, StringComparison.Ordinal), encoding ?? Encoding.UTF8);
        return file;
    }

    private CoordSettings Translate(
        string text, Encoding? encoding = null, long? myid = null, params KeyValuePair<string, string?>[] more)
    {
        _output.GetStringBuilder().Clear();
        Assert.True(SettingsCommand.Run(Write("zoo.cfg", text, encoding), myid, _output, _notes) == 0, $"{_notes}");
        return SettingsLoader.Bind(SettingsLoader.Load(Write("appsettings.json", _output.ToString()), more));
    }
}
