using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Checks one client's options when the host starts, and says what to set.</summary>
/// <param name="name">The options' name.</param>
/// <param name="connectionName">The name of its connection string in the configuration.</param>
/// <param name="section">The path of its section; null if it has none.</param>
internal sealed class CoordClientOptionsValidator(string name, string connectionName, string? section)
    : IValidateOptions<CoordClientOptions>
{
    public ValidateOptionsResult Validate(string? optionsName, CoordClientOptions options)
    {
        if (optionsName != name)
        {
            return ValidateOptionsResult.Skip;
        }

        // A tool that inspects the host has none of its deployment's settings, and connects to nothing.
        if (options is { ConnectionString: null, ConnectCallback: null } && !HostTool.IsRunning)
        {
            string own = section is null ? "" : $"'{section}:ConnectionString' or ";
            return ValidateOptionsResult.Fail(
                $"The client of Orleans.Coord does not know its servers. Set {own}'ConnectionStrings:{connectionName}' "
                + "in the configuration, or ConnectionString in code.");
        }

        try
        {
            options.Validate();
            return ValidateOptionsResult.Success;
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return ValidateOptionsResult.Fail($"The client of Orleans.Coord cannot use its options: {e.Message}");
        }
    }
}
