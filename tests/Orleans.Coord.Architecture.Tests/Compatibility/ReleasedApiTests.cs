using System.ComponentModel;
using System.Reflection;
using Orleans.Coord.Grains;

namespace Orleans.Coord.Architecture.Tests.Compatibility;

/// <summary>
/// Programs that were written against a release keep working. The build itself fails if a member of
/// <c>PublicAPI.Shipped.txt</c> is gone, or if a call in the folder <c>11e2f10</c> does not compile. The interop suite
/// <c>compatibility</c> checks settings, flags, routes, metrics and stored data.
/// </summary>
public sealed class ReleasedApiTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    // The analyzer accepts this mark in place of a member.
    [Fact]
    public void No_released_member_is_marked_as_removed()
    {
        string[] lists = Directory.GetFiles(Repository.Root, "PublicAPI.*.txt", SearchOption.AllDirectories);
        Assert.NotEmpty(lists);
        Assert.DoesNotContain(lists, file => File.ReadAllText(file).Contains("*REMOVED*", StringComparison.Ordinal));
    }

    // Orleans sends aliases and field ids, not names. A client gets no answer to an alias that the silo does not know.
    [Fact]
    public void Every_released_grain_alias_and_field_id_is_still_there()
    {
        string[] released = File.ReadAllLines(Path.Combine(Repository.Root, "tests", "released", "aliases.txt"));
        Assert.NotEmpty(released);
        Assert.Empty(released.Except(Aliases(typeof(IZnodeGrain).Assembly)));
    }

    [Theory]
    [InlineData("Client")]
    [InlineData("Recipes")]
    [InlineData("Client.Hosting")]
    [InlineData("Client.Grains")]
    [InlineData("Grains.Abstractions")]
    public void Editors_do_not_offer_what_is_obsolete(string project)
    {
        MemberInfo[] obsolete = [.. Assembly.Load("Orleans.Coord." + project).GetExportedTypes()
            .Where(type => !type.IsNested && !type.FullName!.StartsWith("OrleansCodeGen", StringComparison.Ordinal))
            .SelectMany(type => type.GetMethods(Declared).Where(method => method.IsPublic).Append<MemberInfo>(type))
            .Where(member => member.GetCustomAttribute<ObsoleteAttribute>() is { IsError: false })];
        Assert.NotEmpty(obsolete);
        Assert.All(obsolete, member => Assert.Equal(
            EditorBrowsableState.Never, member.GetCustomAttribute<EditorBrowsableAttribute>()?.State));
    }

    private static IEnumerable<string> Aliases(Assembly assembly)
    {
        foreach (Type type in assembly.GetTypes())
        {
            foreach (AliasAttribute owner in type.GetCustomAttributes<AliasAttribute>(inherit: false))
            {
                yield return owner.Alias;
                foreach (MemberInfo member in type.GetMembers(Declared))
                {
                    if (member is MethodInfo method && method.GetCustomAttribute<AliasAttribute>() is { } alias)
                    {
                        string arguments = string.Join(", ", method.GetParameters().Select(p => Name(p.ParameterType)));
                        yield return $"{owner.Alias} {alias.Alias}({arguments}) {Name(method.ReturnType)}";
                    }
                    else if (member.GetCustomAttribute<IdAttribute>() is { } id)
                    {
                        Type held = member is FieldInfo field ? field.FieldType : ((PropertyInfo)member).PropertyType;
                        yield return $"{owner.Alias} {id.Id} {Name(held)}";
                    }
                }
            }
        }
    }

    private static string Name(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>"
        : type.Name;
}
