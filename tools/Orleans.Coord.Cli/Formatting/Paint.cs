namespace Orleans.Coord.Cli;

/// <summary>Colours a text for a terminal, or leaves it as it is.</summary>
internal sealed class Paint
{
    private readonly bool _ansi;

    private Paint(bool ansi) => _ansi = ansi;

    /// <summary>No colours: NO_COLOR is set, or the output is not a terminal.</summary>
    public static Paint None { get; } = new(false);

    /// <summary>The sixteen standard colours, which users choose in their terminal's settings.</summary>
    public static Paint Ansi { get; } = new(true);

    /// <summary>For less important text.</summary>
    public string Dim(string text) => Wrap(text, "2");

    /// <summary>For a good state.</summary>
    public string Good(string text) => Wrap(text, "32");

    /// <summary>For a warning.</summary>
    public string Warn(string text) => Wrap(text, "33");

    /// <summary>For a failure.</summary>
    public string Bad(string text) => Wrap(text, "31");

    /// <summary>For a znode's name or path.</summary>
    public string Name(string text) => Wrap(text, "36");

    private string Wrap(string text, string code) =>
        _ansi && text.Length > 0 ? $"{TerminalWriter.Escape}{code}m{text}{TerminalWriter.Escape}0m" : text;
}
