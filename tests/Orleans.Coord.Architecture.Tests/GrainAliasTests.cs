using System.Reflection;

namespace Orleans.Coord.Architecture.Tests;

/// <summary>In a rolling upgrade, silos and Orleans clients of the last release call the grains of this one.</summary>
public sealed class GrainAliasTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    // Orleans sends aliases and field ids, not names. A client gets no answer to an alias that the silo does not know.
    [Fact]
    public void Every_released_grain_alias_and_field_id_is_still_there()
    {
        string[] released = File.ReadAllLines(Path.Combine(Repository.Root, "tests", "released", "aliases.txt"));
        Assert.NotEmpty(released);
        string[] projects = ["Grains.Abstractions", "Grains", "Clustering"];
        Assert.Empty(released.Except(projects.SelectMany(name => Aliases(Assembly.Load("Orleans.Coord." + name)))));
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
                        foreach (string signature in Signatures(method))
                        {
                            yield return $"{owner.Alias} {alias.Alias}{signature}";
                        }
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

    // Orleans gives a missing argument its type's default, and a caller that expects no result ignores one.
    private static IEnumerable<string> Signatures(MethodInfo method)
    {
        ParameterInfo[] all = method.GetParameters();
        yield return Signature(all, method.ReturnType);
        if (all is [.. var earlier, { DefaultValue: false }] && method.ReturnType.BaseType == typeof(Task))
        {
            yield return Signature(earlier, typeof(Task));
        }
    }

    private static string Signature(ParameterInfo[] parameters, Type result) =>
        $"({string.Join(", ", parameters.Select(one => Name(one.ParameterType)))}) {Name(result)}";

    private static string Name(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>"
        : type.Name;
}
