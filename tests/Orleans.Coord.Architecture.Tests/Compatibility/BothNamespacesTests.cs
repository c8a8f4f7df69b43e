using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Architecture.Tests.Compatibility;

/// <summary>
/// Some extensions are in two namespaces. This file imports both, so it compiles only while the calls are not ambiguous
/// and do not reach the obsolete copies.
/// </summary>
public sealed class BothNamespacesTests
{
    [Fact]
    public void A_call_reaches_the_current_extension()
    {
        IConfigurationBuilder builder = new ConfigurationBuilder().AddCoord("localhost:1", "/a", optional: true);
        IServiceCollection wire = new ServiceCollection().AddCoordClient(new ConfigurationBuilder().Build());
        IServiceCollection grains = new ServiceCollection().AddCoordGrainClient();

        Assert.IsType<CoordConfigurationSource>(Assert.Single(builder.Sources));
        Assert.All([wire, grains], all => Assert.Contains(all, one => one.ServiceType == typeof(CoordDataSource)));
        Assert.NotNull(typeof(CoordGrainClientExtensions).GetMethod("AddCoordGrainClient"));
    }
}
