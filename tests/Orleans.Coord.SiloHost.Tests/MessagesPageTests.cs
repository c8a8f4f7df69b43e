using System.Reflection;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>
/// <c>docs/reference/messages.md</c> is made from the messages in the code:
/// <c>COORD_UPDATE_MESSAGES=1 dotnet test tests/Orleans.Coord.SiloHost.Tests --filter MessagesPageTests</c>.
/// </summary>
public sealed class MessagesPageTests
{
    private const string Head = """
        # Messages

        These are the log messages of a silo at the default level, by event id. Ids never change, so you can base alerts
        on them. This page is generated from the code.

        - A line contains the time, the level, the category, the event id in brackets, and the text. With
          `Logging:Console:FormatterName=json`, each line is a JSON object. Only the line `ready HOST:PORT` has no
          prefix, so that scripts can read it.
        - `Logging:LogLevel:Orleans.Coord.Replica=Warning` hides the messages of a category below a level.
        - A repeated message is logged three times, and then once every ten seconds. At level Information, or with an
          exception, it is logged twenty times first. Event 420 says how many were left out. Messages that differ only
          in a port count as the same.
        - If a silo cannot start, it prints the reason on standard error, and exits with code 1.

        | Id | Level | Message |
        |---|---|---|

        """;

    [Fact]
    public void The_page_has_each_message_and_says_what_the_code_says()
    {
        var page = new StringBuilder(Head.ReplaceLineEndings("\n"));
        foreach (LoggerMessageAttribute message in Messages().Where(one => one.Level >= LogLevel.Information))
        {
            string text = message.Message.Replace("\n\n", " ", StringComparison.Ordinal);
            page.Append($"| {message.EventId} | {message.Level} | {text} |\n");
        }

        string path = Path.Combine(Checkout.Root, "docs", "reference", "messages.md");
        if (Environment.GetEnvironmentVariable("COORD_UPDATE_MESSAGES") == "1")
        {
            File.WriteAllText(path, page.ToString());
        }

        Assert.Equal(page.ToString(), File.ReadAllText(path));
    }

    [Fact]
    public void No_two_messages_share_an_event_id()
    {
        int[] ids = [.. Messages().Select(message => message.EventId)];
        Assert.True(ids.Length > 50, "the messages are found");
        Assert.Equal(ids.Distinct(), ids);
        Assert.All(ids, id => Assert.InRange(id, 100, 1499));
    }

    // What goes wrong is followed by what to do about it: no operator is left with a fact alone.
    [Fact]
    public void Warnings_and_errors_have_a_second_sentence()
    {
        // They are a number, or a sentence of the code's own with its advice in it.
        int[] whole = [115, 223, 401, 402, 410, 420];
        Assert.All(
            Messages().Where(one => one.Level >= LogLevel.Warning && !whole.Contains(one.EventId)),
            one => Assert.Matches(@"[.:;] \w", one.Message));
    }

    // Advice that was given once, and shut a member out of its ensemble for good.
    [Fact]
    public void Nobody_is_told_to_empty_a_members_directory_under_its_old_id()
    {
        IEnumerable<string> sources = new[] { "src", "silo-host" }.SelectMany(folder => Directory.EnumerateFiles(
            Path.Combine(Checkout.Root, folder), "*.cs", SearchOption.AllDirectories));
        Assert.All(sources, file => Assert.DoesNotContain(
            "join anew with an empty", File.ReadAllText(file), StringComparison.OrdinalIgnoreCase));
        Assert.All(sources, file => Assert.DoesNotContain(
            "empty it and let", File.ReadAllText(file), StringComparison.OrdinalIgnoreCase));
    }

    private static IEnumerable<LoggerMessageAttribute> Messages() =>
        new[]
        {
            typeof(Program), typeof(Gateway.GatewayServer), typeof(Tcp.TcpPeerTransport), typeof(Grains.LocalReplica),
            typeof(CoordServer), typeof(CoordSettings), typeof(Postgres.CoordPostgresOptions),
        }
            .SelectMany(type => type.Assembly.GetTypes())
            .SelectMany(type => type.GetMethods(
                BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            .Select(method => method.GetCustomAttribute<LoggerMessageAttribute>())
            .OfType<LoggerMessageAttribute>()
            .OrderBy(message => message.EventId);
}
