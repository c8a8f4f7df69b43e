using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Lets our exceptions leave a silo that has none of our packages for Orleans. This package does not depend on Orleans,
/// so it finds Orleans' public options by their name.
/// </summary>
internal static class OrleansExceptions
{
    private const string Configurer = "Microsoft.Extensions.Options.IConfigureOptions`1[["
        + "Orleans.Serialization.ExceptionSerializationOptions, Orleans.Serialization]], Microsoft.Extensions.Options";

    public static void Allow(IServiceCollection services)
    {
        if (Type.GetType(Configurer, throwOnError: false) is { } configurer)
        {
            // The interface is contravariant.
            services.AddSingleton(configurer, new ConfigureOptions<object>(AddPrefix));
        }
    }

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Orleans itself reads this property")]
    private static void AddPrefix(object options) =>
        (options.GetType().GetProperty("SupportedNamespacePrefixes")?.GetValue(options) as ISet<string>)
            ?.Add("Orleans.Coord");
}
