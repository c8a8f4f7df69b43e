using Spectre.Console;

namespace Orleans.Coord.Cli;

/// <summary>The three standard streams, and what they are connected to.</summary>
internal sealed class Terminal
{
    /// <summary>Receives the result.</summary>
    public required TextWriter Out { get; init; }

    /// <summary>Receives errors, notes and progress.</summary>
    public required TextWriter Error { get; init; }

    /// <summary>Whether the result goes to a terminal.</summary>
    public bool OutIsTerminal { get; init; }

    /// <summary>Whether errors and notes go to a terminal.</summary>
    public bool ErrorIsTerminal { get; init; }

    /// <summary>Whether the input comes from a terminal.</summary>
    public bool InputIsTerminal { get; init; }

    /// <summary>Reads one line of input; null at the end.</summary>
    public Func<string?> ReadLine { get; init; } = Console.ReadLine;

    /// <summary>Opens standard input as bytes.</summary>
    public Func<Stream> OpenInput { get; init; } = Console.OpenStandardInput;

    /// <summary>Opens standard output as bytes.</summary>
    public Func<Stream> OpenOutput { get; init; } = Console.OpenStandardOutput;

    /// <summary>Colours for the result.</summary>
    public Paint Paint { get; init; } = Paint.None;

    /// <summary>Colours for errors and notes.</summary>
    public Paint ErrorPaint { get; init; } = Paint.None;

    /// <summary>The terminal's width in columns; unlimited if the output is not a terminal.</summary>
    public int Width { get; init; } = int.MaxValue;

    /// <summary>Whether the terminal knows no escape sequences.</summary>
    public static bool IsDumb => Environment.GetEnvironmentVariable("TERM") is "dumb";

    /// <summary>The process's own streams.</summary>
    public static Terminal OfProcess()
    {
        bool outIsTerminal = !Console.IsOutputRedirected;
        bool errorIsTerminal = !Console.IsErrorRedirected;
        bool plain = Environment.GetEnvironmentVariable("NO_COLOR") is { Length: > 0 } || IsDumb;
        return new()
        {
            Out = outIsTerminal ? new TerminalWriter(Console.Out) : Console.Out,
            Error = errorIsTerminal ? new TerminalWriter(Console.Error) : Console.Error,
            OutIsTerminal = outIsTerminal,
            ErrorIsTerminal = errorIsTerminal,
            InputIsTerminal = !Console.IsInputRedirected,
            Paint = outIsTerminal && !plain ? Paint.Ansi : Paint.None,
            ErrorPaint = errorIsTerminal && !plain ? Paint.Ansi : Paint.None,
            Width = outIsTerminal ? WidthOrDefault() : int.MaxValue,
        };
    }

    /// <summary>A Spectre.Console on <see cref="Out"/>, for live screens and trees.</summary>
    public IAnsiConsole Rich() => Rich(Out, OutIsTerminal, Paint);

    /// <summary>A Spectre.Console on <see cref="Error"/>, for progress bars.</summary>
    public IAnsiConsole RichError() => Rich(Error, ErrorIsTerminal, ErrorPaint);

    private static IAnsiConsole Rich(TextWriter writer, bool isTerminal, Paint paint)
    {
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(writer is TerminalWriter guarded ? guarded.Raw : writer),
            // Spectre's own detection asks about standard output and input, also for a bar on standard error.
            Ansi = isTerminal && !IsDumb ? AnsiSupport.Yes : AnsiSupport.No,
            ColorSystem = paint == Paint.None ? ColorSystemSupport.NoColors : ColorSystemSupport.Detect,
            Interactive = isTerminal ? InteractionSupport.Yes : InteractionSupport.No,
        });
        if (!isTerminal)
        {
            // Lines that a program reads are not wrapped.
            console.Profile.Width = 10_000;
        }

        return console;
    }

    private static int WidthOrDefault()
    {
        try
        {
            return Console.WindowWidth is > 0 and var width ? width : 80;
        }
        catch (IOException)
        {
            return 80;
        }
    }
}
