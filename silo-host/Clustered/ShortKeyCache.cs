using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Runtime.GrainDirectory;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Orleans' cache of grains' addresses, without grains that have long keys. Orleans caches a key before any filter can
/// refuse the call, and keeps it for minutes. A client may choose keys of megabytes.
/// </summary>
internal sealed class ShortKeyCache(IServiceProvider services) : IGrainDirectoryCache, IAsyncDisposable
{
    // By default, Orleans reserves 20 MiB for a million addresses.
    private const int Addresses = 10_000;
    private const int MaxKeyBytes = 1024;

    private readonly IGrainDirectoryCache _kept =
        GrainDirectoryCacheFactory.CreateGrainDirectoryCache(services, new() { CacheSize = Addresses });

    public IEnumerable<(GrainAddress ActivationAddress, int Version)> KeyValues => _kept.KeyValues;

    /// <summary>Replaces Orleans' own cache.</summary>
    public static void Use(IServiceCollection services) => services
        .AddSingleton<IGrainDirectoryCache, ShortKeyCache>()
        .Configure<GrainDirectoryOptions>(
            static options => options.CachingStrategy = GrainDirectoryOptions.CachingStrategyType.Custom);

    public void AddOrUpdate(GrainAddress value, int version)
    {
        if (value.GrainId.Key.AsSpan().Length <= MaxKeyBytes)
        {
            _kept.AddOrUpdate(value, version);
        }
    }

    public bool LookUp(GrainId key, [NotNullWhen(true)] out GrainAddress? result, out int version) =>
        _kept.LookUp(key, out result, out version);

    public bool Remove(GrainId key) => _kept.Remove(key);

    public bool Remove(GrainAddress key) => _kept.Remove(key);

    public void Clear() => _kept.Clear();

    public ValueTask DisposeAsync() => (_kept as IAsyncDisposable)?.DisposeAsync() ?? default;
}
