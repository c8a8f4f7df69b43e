using PrettyPrompt;
using PrettyPrompt.Completion;
using PrettyPrompt.Consoles;
using PrettyPrompt.Documents;

namespace Orleans.Coord.Cli;

/// <summary>
/// Reads lines from a terminal with PrettyPrompt, and adds the keys that people know from their shell. The history is
/// ours, because the library would also save lines with credentials.
/// </summary>
/// <param name="complete">Returns the candidates for the last word of a line, as whole words.</param>
/// <param name="history">The earlier lines. The shell adds to them.</param>
internal sealed class LineEditor(Func<string, IReadOnlyList<string>> complete, IReadOnlyList<string> history)
    : PromptCallbacks
{
    private const int MinColumns = 20;

    private static readonly ConsoleKeyInfo _openMenu = new(' ', ConsoleKey.Spacebar, false, false, control: true);
    private static readonly ConsoleKeyInfo _paste = new('\0', ConsoleKey.Insert, shift: true, false, false);

    // A key that the library does not use. It stands for one whose effect is in _edit.
    private static readonly ConsoleKeyInfo _ours = new('\0', ConsoleKey.F24, false, false, false);

    private (string Text, int Caret)? _edit;
    private bool _isMenuOpen;
    private int _recalled;
    private string _draft = "";

    /// <summary>Reads a line; null if Ctrl-D ended the input. Ctrl-C discards the line.</summary>
    public async Task<string?> ReadAsync(string prompt)
    {
        // Some terminals of containers and editors have no size, or cannot move the cursor.
        if (Console.WindowWidth < prompt.Length + MinColumns || Terminal.IsDumb)
        {
            Console.Write(prompt);
            return Console.ReadLine();
        }

        (_recalled, _isMenuOpen) = (history.Count, false);
        try
        {
            await using var editor = new Prompt(null, this, new KeyByKey(), new PromptConfiguration(prompt: prompt));
            PromptResult result = await editor.ReadLineAsync();
            return result is KeyPressCallbackResult ? null : result.IsSuccess ? result.Text : "";
        }
        finally
        {
            Console.TreatControlCAsInput = false;
        }
    }

    /// <inheritdoc/>
    protected override IEnumerable<(KeyPressPattern, KeyPressCallbackAsync)> GetKeyPressCallbacks() =>
    [
        (new(ConsoleModifiers.Control, ConsoleKey.D), static (text, _, _) =>
            Task.FromResult(text.Length == 0 ? new KeyPressCallbackResult("", null) : null)),
    ];

    /// <inheritdoc/>
    protected override Task<KeyPress> TransformKeyPressAsync(
        string text, int caret, KeyPress keyPress, CancellationToken cancellationToken)
    {
        _edit = keyPress.ObjectPattern switch
        {
            ConsoleKey.UpArrow when !_isMenuOpen => Recall(text, -1),
            ConsoleKey.DownArrow when !_isMenuOpen => Recall(text, 1),
            (ConsoleModifiers.Control, ConsoleKey.P) => Recall(text, -1),
            (ConsoleModifiers.Control, ConsoleKey.N) => Recall(text, 1),
            (ConsoleModifiers.Control, ConsoleKey.U) => (text[caret..], 0),
            (ConsoleModifiers.Control, ConsoleKey.K) => (text[..caret], caret),
            (ConsoleModifiers.Control, ConsoleKey.W) when text[..caret].TrimEnd().LastIndexOf(' ') + 1 is var start =>
                (text[..start] + text[caret..], start),
            _ => null,
        };
        return Task.FromResult(keyPress.ObjectPattern switch
        {
            _ when _edit is not null => new KeyPress(_ours),
            (ConsoleModifiers.Control, ConsoleKey.A) => new KeyPress(new('\0', ConsoleKey.Home, false, false, false)),
            (ConsoleModifiers.Control, ConsoleKey.E) => new KeyPress(new('\0', ConsoleKey.End, false, false, false)),
            ConsoleKey.Tab => Complete(text[..caret]),
            _ => keyPress,
        });
    }

    /// <inheritdoc/>
    protected override Task<(string Text, int Caret)> FormatInput(
        string text, int caret, KeyPress keyPress, CancellationToken cancellationToken) =>
        Task.FromResult(keyPress.ConsoleKeyInfo == _ours && _edit is { } edit ? edit : (text, caret));

    /// <inheritdoc/>
    protected override Task<bool> ShouldOpenCompletionWindowAsync(
        string text, int caret, KeyPress keyPress, CancellationToken cancellationToken) => Task.FromResult(false);

    /// <inheritdoc/>
    protected override Task<TextSpan> GetSpanToReplaceByCompletionAsync(
        string text, int caret, CancellationToken cancellationToken) =>
        Task.FromResult(TextSpan.FromBounds(caret - Words.Last(text[..caret]).Length, caret));

    /// <inheritdoc/>
    protected override Task<IReadOnlyList<CompletionItem>> GetCompletionItemsAsync(
        string text, int caret, TextSpan spanToBeReplaced, CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<CompletionItem>>(
            [.. complete(text[..caret]).Select(static one => new CompletionItem(one))]);

    /// <inheritdoc/>
    protected override Task CompletionWindowOpenedAsync(string text, int caret, CancellationToken cancellationToken) =>
        Task.FromResult(_isMenuOpen = true);

    /// <inheritdoc/>
    protected override Task CompletionWindowClosedAsync(string text, int caret, CancellationToken cancellationToken) =>
        Task.FromResult(_isMenuOpen = false);

    // The unfinished line comes after the newest line of the history.
    private (string Text, int Caret) Recall(string text, int step)
    {
        _draft = _recalled == history.Count ? text : _draft;
        _recalled = Math.Clamp(_recalled + step, 0, history.Count);
        string line = _recalled == history.Count ? _draft : history[_recalled];
        return (line, line.Length);
    }

    // Tab inserts what all candidates share. If that is nothing, it opens the menu.
    private KeyPress Complete(string before)
    {
        string word = Words.Last(before);
        IReadOnlyList<string> candidates = complete(before);
        string common = candidates.DefaultIfEmpty(word)
            .Aggregate(static (one, other) => one[..one.AsSpan().CommonPrefixLength(other)]);
        // A path may continue. A command or an option is complete.
        bool hasEnded = candidates.Count == 1 && (common.StartsWith('-') || word.Length == before.TrimStart().Length);
        string rest = common[word.Length..] + (hasEnded ? " " : "");
        return rest.Length > 0 ? new KeyPress(_paste, rest) : new KeyPress(candidates.Count > 1 ? _openMenu : _ours);
    }

    /// <summary>The library takes keys that come quickly for one pasted text, and would not run its lines.</summary>
    private sealed class KeyByKey : SystemConsole, IConsole
    {
        bool IConsole.KeyAvailable => false;
    }
}
