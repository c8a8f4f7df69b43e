using System.Security.Cryptography;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>The settings for Kerberos, hashes and super users.</summary>
public sealed class IdentitySettingsTests : IDisposable
{
    private const string Rules = @"RULE:[2:$1@$0](.*@OTHER\.ORG)s/@.*// RULE:[1:$1](adm-.*)s/-(.)/_$1/g DEFAULT";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("hbase/n1@OWN.ORG", "DEFAULT", false, false, "hbase/n1@OWN.ORG")]
    [InlineData("hbase/n1@OWN.ORG", "DEFAULT", true, false, "hbase@OWN.ORG")]
    [InlineData("hbase/n1@OWN.ORG", "DEFAULT", false, true, "hbase/n1")]
    [InlineData("hbase/n1@OWN.ORG", "DEFAULT", true, true, "hbase")]
    [InlineData("hbase/n1@OTHER.ORG", "DEFAULT", true, true, "hbase/n1@OTHER.ORG")]
    [InlineData("hbase/n1@OTHER.ORG", Rules, true, true, "hbase")]
    [InlineData("hbase/n1@OTHER.ORG.EVIL", Rules, true, true, "hbase/n1@OTHER.ORG.EVIL")]
    [InlineData("hbase@OTHER.ORG", Rules, true, true, "hbase@OTHER.ORG")]
    [InlineData("adm-a-b@OWN.ORG", Rules, true, false, "adm_a_b@OWN.ORG")]
    [InlineData("hbase/a/b@OWN.ORG", "DEFAULT", true, true, "hbase/a/b@OWN.ORG")]
    [InlineData(@"hbase\/x@OWN.ORG", "DEFAULT", true, true, @"hbase\/x@OWN.ORG")]
    [InlineData("ann@OWN.ORG", "RULE:[1:$1@$0] DEFAULT", true, true, "ann@OWN.ORG")]
    public void A_principal_is_shortened_as_ZooKeeper_does(
        string principal, string rules, bool removeHost, bool removeRealm, string identity)
    {
        var settings = new KerberosSettings { AuthToLocal = rules, RemoveHost = removeHost, RemoveRealm = removeRealm };
        Assert.Equal(identity, new PrincipalRules(settings, "OWN.ORG").IdentityOf(principal));
    }

    // The names are those that ZooKeeper's KerberosName gives. Null if the rule does not fit.
    [Theory]
    [InlineData("ann@A.ORG", @"[1:$1@$0](.*@\QA.ORG\E$)s/@\QA.ORG\E$//", "ann")]
    [InlineData("ann@AxORG", @"[1:$1@$0](.*@\QA.ORG\E$)s/@.*//", null)]
    [InlineData("a+b@A.ORG", @"[1:$1](\Qa+b)s/[\Q+-\E]/_/", "a_b")]
    [InlineData("ann7@A.ORG", @"[1:$1](\p{Lower}+\p{Digit})s/\P{Alpha}//", "ann")]
    [InlineData("grüße@A.ORG", @"[1:$1](\w+)", null)]
    [InlineData("grüße@A.ORG", @"[1:$1](\pL+)s/[^\w-]/x/g", "grxxe")]
    [InlineData("max@A.ORG", "[1:$1]([a-z&&[^x]]+)", null)]
    [InlineData("ma_1@A.ORG", @"[1:$1]([a-m[0-9]\_]{2,4})s/[]a]|1//g", "m_")]
    [InlineData("ann@A.ORG", "[1:$1](.*+n)", null)]
    [InlineData("ann@A.ORG", "[1:$1]s/(?i)A(n*?)(n++)/$20$1/", "nn0")]
    [InlineData("ann@A.ORG", @"[1:$1]s/(?<first>a)(.*)/$2${first}$1\$/", "nnaa$")]
    public void A_rule_means_what_it_means_in_Java(string principal, string rule, string? name)
    {
        var settings = new KerberosSettings { AuthToLocal = "RULE:" + rule, RemoveRealm = true };
        Assert.Equal(name ?? principal, new PrincipalRules(settings, "OWN.ORG").IdentityOf(principal));
    }

    [Theory]
    [InlineData("Kerberos:AuthToLocal", "RULE:[1:$1]s/a/$1/", "no group $1")]
    [InlineData("Kerberos:AuthToLocal", "RULE:[1:$1]s/(a/b/", "cannot be used")]
    [InlineData("Kerberos:AuthToLocal", "RULE:[1:$2]", "$0 to $1")]
    [InlineData("Kerberos:AuthToLocal", "RULE:[1:$1]([)", "cannot be used")]
    [InlineData("Kerberos:AuthToLocal", "DEFAULT,DEFAULT", "',DEFAULT'")]
    [InlineData("DigestAlgorithm", "MD5", "SHA-256")]
    [InlineData("DigestAlgorithm", "", "SHA-256")]
    [InlineData("ClientTls:Identity", "name", "CN, OU")]
    [InlineData("SuperDigest", "a:AAAA,b", "(hidden)")]
    [InlineData("Sasl:SuperUser", "nobody", "Kerberos:Keytab")]
    public void A_value_that_would_lock_users_out_is_refused(string name, string value, string reason) =>
        Assert.Contains(
            reason, Assert.Throws<StartupException>(() => Bind((name, value))).Message, StringComparison.Ordinal);

    [Fact]
    public void There_may_be_several_super_users_of_each_scheme()
    {
        CoordSettings settings = Bind(
            ("SuperDigest", "a,b:AAAA, c:BBBB"), ("Sasl:Users:x", "1"), ("Sasl:Users:y", "2"),
            ("Sasl:SuperUser", "x, y"), ("ClientTls:SuperUser", @"CN=a b,O=x\;y ; CN=c\ "),
            ("DigestAlgorithm", "sha-256,SHA1"));
        Assert.Equal(
            ["digest a,b:AAAA", "digest c:BBBB", "sasl x", "sasl y", @"x509 CN=a b,O=x\;y", @"x509 CN=c\ "],
            SuperUsers.Of(settings).Select(static user => $"{user.Scheme} {user.Id}"));
        Assert.Equal([HashAlgorithmName.SHA256, HashAlgorithmName.SHA1], Authentication.DigestAlgorithmsOf(settings));
    }

    [Fact]
    public void Users_that_differ_only_in_case_are_refused_by_name()
    {
        File.WriteAllText(_file, """{ "Coord": { "Sasl": { "Users": { "Bob": "1", "ann": "2" } } } }""");
        SettingsLoader.Load(_file, [new("Coord:Sasl:Users:ann", "4")]);

        AssertRefused("bob and Bob", () => SettingsLoader.Load(_file, [new("Coord:Sasl:Users:bob", "3")]));
        AssertRefused("Kafka and kafka", () => Bind(("Sasl:Users:kafka", "1"), ("sasl:users:Kafka", "2")));

        static void AssertRefused(string users, Action start) => Assert.StartsWith(
            $"The SASL users {users} differ", Assert.Throws<StartupException>(start).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_realm_is_that_of_the_first_key_after_the_holes()
    {
        File.WriteAllBytes(_file, Convert.FromHexString("0502" + "FFFFFFFC00000000" + "0000000A0001000352454C000161"));
        Assert.Equal("REL", Keytab.RealmOf(_file));
    }

    [Theory]
    [InlineData("", "not a keytab")]
    [InlineData("42514941", "base64")]
    [InlineData("0502", "no whole key")]
    [InlineData("0502000000400001000352", "no whole key")]
    [InlineData("0502800000000001000352", "no whole key")]
    public void A_file_without_a_key_stops_the_start(string bytes, string reason)
    {
        File.WriteAllBytes(_file, Convert.FromHexString(bytes));
        CoordSettings settings = Bind(("Kerberos:Keytab", _file));
        Assert.Contains(
            reason, Assert.Throws<StartupException>(() => Authentication.OptionsOf(settings)).Message,
            StringComparison.Ordinal);
    }

    private static CoordSettings Bind(params (string Name, string? Value)[] settings) =>
        SettingsLoader.Bind(settings.Select(static one => KeyValuePair.Create(one.Name, one.Value)));
}
