namespace Orleans.Coord.SiloHost;

/// <content>The lines about TLS and logins.</content>
internal sealed partial class ZooCfg
{
    private void TranslateTls()
    {
        bool isShared = _lines.GetValueOrDefault("client.portUnification")?.AsBool() == true;
        if (!_lines.ContainsKey("secureClientPort") && !isShared)
        {
            foreach (JavaProperty line in TakeAll(static key => key.StartsWith("ssl.", StringComparison.Ordinal)
                && !key.StartsWith("ssl.quorum.", StringComparison.Ordinal)))
            {
                Note(line, "is left out, because no port has TLS.");
            }

            return;
        }

        if (!_lines.ContainsKey("clientPort") && Take("secureClientPort") is { } only)
        {
            Set("ClientPort", only);
            _settings["ClientTls:Only"] = true;
        }

        string? keyType = Take("ssl.keyStore.type")?.Value.ToUpperInvariant();
        if (Take("ssl.keyStore.location") is { } keys)
        {
            bool isPem = keyType == "PEM" || Path.GetExtension(keys.Value) == ".pem";
            bool isUsable = isPem || Path.GetExtension(keys.Value) is ".p12" or ".pfx";
            string file = isUsable ? keys.Value : Path.ChangeExtension(keys.Value, ".p12");
            _settings["ClientTls:Certificate"] = file;
            if (!isUsable)
            {
                Note(
                    keys,
                    $"must be PEM or PKCS #12. Convert it: keytool -importkeystore -srckeystore {keys.Value} "
                    + $"-destkeystore {file} -deststoretype PKCS12");
            }
        }

        string? trustType = Take("ssl.trustStore.type")?.Value.ToUpperInvariant();
        if (Take("ssl.trustStore.location") is { } trust)
        {
            string file = trustType == "PEM" ? trust.Value : Path.ChangeExtension(trust.Value, ".pem");
            _settings["ClientTls:Authorities"] = file;
            if (file != trust.Value)
            {
                Note(trust, $"must be PEM. Convert it: keytool -list -rfc -keystore {trust.Value} > {file}");
            }
        }

        if (Take("ssl.crl")?.AsBool() == true | Take("ssl.ocsp")?.AsBool() == true)
        {
            _settings["ClientTls:CheckRevocation"] = true;
        }
    }

    private void TranslateLogins()
    {
        if (TakeAll(static key => $"{key}.".StartsWith("superUser.", StringComparison.Ordinal)) is [_, ..] superUsers)
        {
            _settings["Sasl:SuperUser"] = string.Join(',', superUsers.Select(static line => line.Value));
        }

        bool isEnforced = Take("enforce.auth.enabled")?.AsBool() == true;
        JavaProperty? schemes = Take("enforce.auth.schemes");
        if (Take("sessionRequireClientSASLAuth")?.AsBool() == true)
        {
            _settings["RequireAuth"] = "sasl";
        }
        else if (isEnforced && schemes is not null)
        {
            Set("RequireAuth", schemes);
        }
        else if (schemes is not null)
        {
            Note(schemes, "is left out, because enforce.auth.enabled is not true. To enforce it, set RequireAuth.");
        }

        foreach (JavaProperty line in TakeAll(static key => key.StartsWith("authProvider.", StringComparison.Ordinal)))
        {
            Note(line, line.Value[(line.Value.LastIndexOf('.') + 1)..] switch
            {
                "SASLAuthenticationProvider" =>
                    "has its users in the JAAS file, and none of them can log in yet. Give each user_NAME of its "
                    + "section Server as Sasl:Users:NAME, or its keyTab as Kerberos:Keytab.",
                "X509AuthenticationProvider" or "DigestAuthenticationProvider" or "IPAuthenticationProvider" =>
                    "needs no setting, because its scheme is built in.",
                _ => "is a Java class, so its users cannot log in. AuthProviders takes a .NET class in its place.",
            });
        }
    }
}
