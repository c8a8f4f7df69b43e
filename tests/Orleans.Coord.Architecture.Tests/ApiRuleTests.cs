using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Architecture.Tests;

/// <summary>Rules of the packages' public members: whoever knows some of them can guess the others.</summary>
public sealed class ApiRuleTests
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    [Theory]
    [InlineData("Client")]
    [InlineData("Recipes")]
    [InlineData("Testing")]
    [InlineData("Server")]
    public void Whoever_waits_can_give_up(string project)
    {
        // An end waits for nobody.
        string[] ends = [nameof(IAsyncDisposable.DisposeAsync), "StopAsync"];
        Assert.Empty(CurrentTypes(project)
            .SelectMany(type => type.GetMethods(Declared)
                .Where(method => method.Name.EndsWith("Async", StringComparison.Ordinal) && !ends.Contains(method.Name))
                .Where(method => method.GetParameters() is not [.., { Name: "cancellationToken" } last]
                    || last.ParameterType != typeof(CancellationToken))
                .Select(method => $"{type.Name}.{method.Name}")));
    }

    [Theory]
    [InlineData("Client")]
    [InlineData("Recipes")]
    [InlineData("Testing")]
    [InlineData("Server")]
    public void A_token_needs_nothing_before_it_that_has_a_default(string project)
    {
        // Without joining or leaving members there is nothing to do.
        string[] exempt = [nameof(ICoordClient.ReconfigAsync)];
        MethodInfo[] methods = [.. CurrentTypes(project)
            .SelectMany(type => type.GetMethods(Declared))];
        Assert.Empty(methods
            .Where(method => !exempt.Contains(method.Name) && method.GetParameters()
                is [.., { HasDefaultValue: true }, { HasDefaultValue: true, Name: "cancellationToken" }])
            .Where(method => !methods.Any(other => TakesOnlyToken(other, method)))
            .Select(method => $"{method.DeclaringType!.Name}.{method.Name}"));
    }

    [Theory]
    [InlineData("Client.Grains")]
    [InlineData("Client.Hosting")]
    [InlineData("Clustering")]
    [InlineData("OpenTelemetry")]
    [InlineData("ServiceDiscovery")]
    [InlineData("Aspire")]
    [InlineData("Aspire.Hosting")]
    [InlineData("Server")]
    public void Extensions_of_other_libraries_types_need_no_using_of_ours(string project)
    {
        Type[] extended = [.. CurrentTypes(project)
            .Where(static type => type.IsDefined(typeof(ExtensionAttribute)))];
        Assert.NotEmpty(extended);
        Assert.DoesNotContain(extended, static type =>
            type.Namespace!.StartsWith("Orleans.Coord", StringComparison.Ordinal));
    }

    [Fact]
    public void What_a_data_source_makes_is_called_as_the_method_says()
    {
        MethodInfo[] makers = [.. typeof(CoordDataSourceExtensions).GetMethods(Declared)];
        Assert.NotEmpty(makers);
        Assert.All(makers, maker =>
        {
            Type made = maker.ReturnType.IsGenericType ? maker.ReturnType.GetGenericArguments()[0] : maker.ReturnType;
            string[] verbs = ["Create", "Start"];
            Assert.Contains(maker.Name, verbs.Select(verb => verb + made.Name["Coord".Length..])
                .SelectMany(static name => new[] { name, name + "Async" }));
        });
    }

    [Fact]
    public void An_application_sees_only_what_it_needs_of_the_common_namespace()
    {
        // Every application has `using Orleans.Coord`. What only the server's packages need is hidden from its editor.
        string[] shown = ["Acl", "CoordErrorCode", "Permissions", "Stat", "WatchEventType", "ZnodePath"];
        Assert.Equal(shown, typeof(Acl).Assembly.GetExportedTypes()
            .Where(static type => type.GetCustomAttribute<EditorBrowsableAttribute>()?.State
                != EditorBrowsableState.Never)
            .Select(static type => type.Name).Order(StringComparer.Ordinal));
    }

    // What is hidden from editors is not for applications.
    private static IEnumerable<Type> CurrentTypes(string project) =>
        Assembly.Load("Orleans.Coord." + project).GetExportedTypes().Where(static type =>
            (type.DeclaringType ?? type).GetCustomAttribute<EditorBrowsableAttribute>()?.State
                != EditorBrowsableState.Never && !type.Name.StartsWith('<'));

    // The other method may be an extension of an interface of the type.
    private static bool TakesOnlyToken(MethodInfo other, MethodInfo method)
    {
        Type[] wanted =
        [
            .. method.GetParameters().Where(static parameter => !parameter.HasDefaultValue)
                .Select(static parameter => parameter.ParameterType),
            typeof(CancellationToken),
        ];
        Type[] taken = [.. other.GetParameters().Select(static parameter => parameter.ParameterType)];
        return other.Name == method.Name && (other.DeclaringType == method.DeclaringType
            ? taken.SequenceEqual(wanted)
            : taken is [var first, .. var others] && first.IsAssignableFrom(method.DeclaringType)
                && others.SequenceEqual(wanted));
    }
}
