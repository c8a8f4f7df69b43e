using Microsoft.Extensions.Options;
using Orleans.Coord.Grains.Clustering;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;

[assembly: TypeManifestProvider(typeof(CoordExceptionManifest))]

namespace Orleans.Coord.Grains.Clustering;

/// <summary>
/// Lets our exceptions leave a silo. By itself, Orleans sends only those of .NET and those with a generated serializer.
/// Each of our packages for Orleans refers to this assembly, and Orleans finds this class without any call. The
/// receiver needs nothing.
/// </summary>
internal sealed class CoordExceptionManifest(IOptions<ExceptionSerializationOptions> exceptions)
    : TypeManifestProviderBase
{
    protected override void ConfigureInner(TypeManifestOptions options) =>
        exceptions.Value.SupportedNamespacePrefixes.Add("Orleans.Coord");
}
