using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli.Tests;

/// <summary>The table of commands agrees with what the repository says of it.</summary>
public sealed class CommandTableTests
{
    private static readonly string[] _ofTheRepository =
        ["up", "init-db", "settings", "import", "export", "test", "sim", "compare", "pack", "docs", "help"];

    [Fact]
    public void No_command_hides_an_option_that_all_commands_have() => Assert.Empty(
        CommandTable.All.SelectMany(command => command.Parameters).Select(parameter => parameter.Name)
            .Intersect(GlobalOptions.All.Select(option => option.Name)));

    [Fact]
    public void No_name_is_taken_twice()
    {
        string[] names = [.. CommandTable.All.Select(command => command.Name), .. _ofTheRepository];

        Assert.Equal(names.Distinct(), names);
    }

    [Fact]
    public void Every_command_says_what_it_does_by_example() =>
        Assert.All(CommandTable.All.Where(c => c.Parts.Count == 0).Concat(CommandTable.All.SelectMany(c => c.Parts)),
            command =>
            {
                Assert.True(char.IsUpper(command.Summary[0]), command.Name);
                Assert.False(command.Summary.EndsWith('.'), command.Name);
                Assert.True(command.Name == "status" || command.Examples.Count > 0, command.Name);
            });

    [Fact]
    public void The_repositorys_own_help_names_every_command()
    {
        string help = File.ReadAllText(Path.Combine(Checkout.Root, "coord"));

        Assert.All(CommandTable.All, command => Assert.Matches($@"(?m)^  .*\b{Regex.Escape(command.Name)}\b", help));
    }

    [Fact]
    public void The_manual_has_a_section_for_every_command()
    {
        string manual = File.ReadAllText(Path.Combine(Checkout.Root, "docs", "reference", "commands.md"));

        Assert.All(CommandTable.All, command => Assert.Contains($"`{command.Name}`", manual, StringComparison.Ordinal));
        Assert.All(GlobalOptions.All, option => Assert.Contains($"`{option.Name}", manual, StringComparison.Ordinal));
    }
}
