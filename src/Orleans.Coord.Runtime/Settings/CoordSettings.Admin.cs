namespace Orleans.Coord.Runtime;

// What operators can see and do.
internal sealed partial record CoordSettings
{
    [Setting(
        "The port of the admin server (HTTP), on the address for clients: `/commands`, `/metrics`, `/livez`, "
        + "`/readyz`, `/healthz`. 0 means none",
        Min = 0, Max = 65535, ZooKeeper = "admin.serverPort")]
    public int AdminPort { get; init; }

    [Setting(
        "The admin server uses TLS (HTTPS), with the certificate in `ClientTls:Certificate`. `ClientTls:Only` turns "
        + "this on too")]
    public bool AdminTls { get; init; }

    [Setting(
        "The admin server requires a token or the super user's login for `/metrics` too, and also from the loopback. "
        + "Probes never need one. The file `admin-token.read` beside the token contains a read-only token")]
    public bool AdminLogin { get; init; }

    [Setting("The admin server has a dashboard for browsers at `/dashboard`. It requires the admin token")]
    public bool Dashboard { get; init; }

    [Setting(
        "Host names that callers of the admin server may use, separated by commas. IP addresses, `localhost` and this "
        + "machine's name always work. `*` allows any name")]
    public string AdminHosts { get; init; } = "";

    [Setting(
        "The file with the token for changes through the admin server (`Authorization: Bearer TOKEN`). By default the "
        + "silo creates `admin-token` in the data folder")]
    public string AdminTokenFile { get; init; } = "";

    [Setting(
        "The admin server takes at most one snapshot, and restores at most one, in this time. 0 means no limit",
        Min = 0, Max = int.MaxValue, Unit = "ms", ZooKeeper = "admin.rateLimiterIntervalInMS")]
    public int AdminSnapshotIntervalMs { get; init; } = 300_000;

    [Setting(
        "The file of the audit log, which records who changed what, and which requests were refused for lack of "
        + "permission. A relative path is below the data folder. At 64 MiB the silo starts a new file, and keeps four "
        + "older ones. By default there is no audit log",
        ZooKeeper = "audit.enable")]
    public string AuditLog { get; init; } = "";

    [Setting(
        "Requests that take longer are logged, with the steps that took the time. 0 means none",
        Min = 0, Max = int.MaxValue, Unit = "ms")]
    public int SlowRequestMs { get; init; } = 1000;

    [Setting(
        "Where `./coord up` sends metrics, log and traces with OpenTelemetry's protocol, `http://collector:4317`. "
        + "Port 4317 means gRPC, any other port HTTP. By default they are not sent",
        Ways = Ways.Programs)]
    public string OtlpEndpoint { get; init; } = "";

    [Setting(
        "The four-letter words to answer, separated by commas. `*` means all, `none` means none. By default, a silo "
        + "answers ten of them if it listens only on this machine, or if all clients must show a certificate. Any "
        + "other silo answers only `srvr`, like ZooKeeper. `hlth`, which tells the health, is always answered",
        ZooKeeper = "4lw.commands.whitelist")]
    public string FourLetterWords { get; init; } = "";

    private void ValidateAdmin()
    {
        Require(
            !Dashboard || AdminPort > 0, nameof(Dashboard), "true",
            "false unless AdminPort is set: the admin server shows it");
    }
}
