namespace Orleans.Coord.SiloHost;

/// <content>What to say about the usual lines that have no counterpart.</content>
internal sealed partial class ZooCfg
{
    private static string? AdviceFor(string key) => key switch
    {
        "initLimit" or "syncLimit" or "connectToLearnerMasterLimit" or "cnxTimeout" or "electionAlg" =>
            "ElectionTimeoutMs says when a silent leader is replaced, and a member may take any time to catch up",
        "snapCount" or "autopurge.snapRetainCount" or "autopurge.purgeInterval" or "preAllocSize" =>
            "a silo takes snapshots by the log's size, and deletes old files itself",
        "forceSync" => "a silo always syncs its log",
        "standaloneEnabled" => "a silo that has run alone can always grow",
        "quorumListenOnAllIPs" =>
            "a member listens for the others on all addresses, unless its own is a loopback address",
        "skipACL" => "a silo always checks access control lists. Make sure that they admit your clients",
        "requireClientAuthScheme" => "ZooKeeper ignores it too. RequireAuth keeps clients without a login out",
        "jaasLoginRenew" => "a silo accepts logins with its keytab, and has no ticket to renew",
        "serverCnxnFactory" => "a silo has one way to serve its ports, with or without TLS",
        "metricsProvider.className" => "/metrics is on the admin port, if AdminPort is set",
        "ssl.trustStore.password" => "a PEM file of authorities has no password",
        "ssl.keyStore.passwordPath" => "put the password into the variable Coord__ClientTls__Password",
        "ssl.protocol" or "ssl.enabledProtocols" or "ssl.ciphersuites" => "the operating system's OpenSSL decides",
        _ when key is "sslQuorum" or "portUnification" || Has(key, "ssl.quorum.") =>
            "members use TLS with the ensemble's key, or with your PEM files in PeerTls",
        _ when Has(key, "quorum.auth.") => "members prove who they are with EnsembleKeyFile or PeerTls",
        _ when Has(key, "group.") || Has(key, "weight.") => "each voter has one vote, and a majority decides",
        _ when Has(key, "zookeeper.") => "ZooKeeper ignores it too, because in zoo.cfg a name lacks that prefix",
        _ => Setting.All.Select(static setting => setting.Declared.ZooKeeper).FirstOrDefault(
            name => name != key && key.Equals(name, StringComparison.OrdinalIgnoreCase)) is { } spelling
            ? $"ZooKeeper ignores it too, because it is spelt {spelling}"
            : null,
    };

    private static bool Has(string key, string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);
}
