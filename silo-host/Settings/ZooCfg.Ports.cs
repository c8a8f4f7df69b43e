using System.Net;
using System.Text.Json.Nodes;

namespace Orleans.Coord.SiloHost;

/// <content>The lines about where clients, operators and Prometheus connect.</content>
internal sealed partial class ZooCfg
{
    private const int ZooKeeperAdminPort = 8080;

    private static bool IsAnyAddress(string host) => host is "" or "0.0.0.0" or "::";

    private void TranslatePorts()
    {
        JavaProperty? address = Take("clientPortAddress");
        JavaProperty? secureAddress = Take("secureClientPortAddress");
        if (address is not null && secureAddress is not null && address.Value != secureAddress.Value)
        {
            Note(secureAddress, "has no counterpart: both ports for clients listen on ClientAddress.");
        }

        // ZooKeeper listens on all addresses unless told otherwise.
        address ??= secureAddress;
        string host = address?.Value.Trim('[', ']') ?? "";
        bool isUsable = IsAnyAddress(host) || host == "localhost" || IPAddress.TryParse(host, out _);
        _settings["ClientAddress"] = IsAnyAddress(host) ? "*" : isUsable ? host : "localhost";
        if (!isUsable)
        {
            Note(address, $"names the host {host}. Set ClientAddress to its IP address, or to * for all addresses.");
        }

        TranslateAdminServer(host);
    }

    private void TranslateAdminServer(string clientHost)
    {
        JavaProperty? port = Take("admin.serverPort");
        JavaProperty? address = Take("admin.serverAddress");
        JavaProperty? metrics = Take("metricsProvider.httpPort");
        bool? isOn = Take("admin.enableServer")?.AsBool();
        string host = address?.Value.Trim('[', ']') ?? "";
        if (isOn != false && !IsAnyAddress(host) && host != clientHost)
        {
            // The port would be open to more machines than before.
            Note(
                address,
                "has no counterpart: the admin port, with /metrics, listens on ClientAddress. So it stays closed. To "
                + $"open it there, set AdminPort to {port?.Value ?? $"{ZooKeeperAdminPort}"}.");
            if (metrics is not null)
            {
                Note(metrics, "has no counterpart: /metrics is on the admin port, which stays closed.");
            }

            return;
        }

        if (isOn != false && port is not null)
        {
            Set("AdminPort", port);
        }
        else if (isOn == true)
        {
            _settings["AdminPort"] = ZooKeeperAdminPort;
        }
        else if (isOn is null)
        {
            KeepDefaultAdminPort(isReplaced: metrics is not null);
        }

        if (metrics is not null && _settings.TryGetValue("AdminPort", out JsonNode? admin))
        {
            Note(metrics, $"has no counterpart: /metrics is on the admin port, {admin}.");
        }
        else if (metrics is not null)
        {
            Set("AdminPort", metrics);
            Note(metrics, "has become AdminPort, which has /metrics and the admin server's commands.");
        }
    }

    private void KeepDefaultAdminPort(bool isReplaced)
    {
        string fact = $"Since version 3.5, ZooKeeper has its admin server on port {ZooKeeperAdminPort} by default. ";
        if (isReplaced)
        {
            Note(null, fact + "A silo has one port for that and for metrics, so the commands have moved.");
        }
        else if (_sharesMachine)
        {
            Note(null, fact + "Several servers share this machine, so it stays closed. Give each its own AdminPort.");
        }
        else
        {
            _settings["AdminPort"] = ZooKeeperAdminPort;
            Note(null, fact + "AdminPort keeps that. Set it to 0 if nobody uses it, or if the port is taken.");
        }
    }
}
