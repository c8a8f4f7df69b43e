namespace Orleans.Coord.Cli;

/// <summary>
/// The scripts that let shells complete commands of this program. Each runs <c>coord __complete LINE</c>. LINE is the
/// text from the program's name to the cursor, without the name. The answer has one candidate per line.
/// </summary>
internal static class CompletionScripts
{
    /// <summary>The hidden command that prints the candidates.</summary>
    public const string Word = "__complete";

    /// <summary>The exit code of <see cref="Word"/> where a file's name belongs. The shell completes those.</summary>
    public const int WantsFile = 7;

    /// <summary>All scripts, by the shell's name.</summary>
    public static IReadOnlyDictionary<string, string> All { get; } = new Dictionary<string, string>
    {
        ["bash"] = $$"""
            _coord() {
                local line="${COMP_LINE:0:$COMP_POINT}" IFS=$'\n' found word
                found=$("${COMP_WORDS[0]}" __complete "${line#* }" 2>/dev/null)
                if [[ $? -eq {{WantsFile}} ]]; then
                    compopt -o default
                    return
                fi
                read -r -d '' -a COMPREPLY <<<"$found"
                # A path may go on.
                [[ ${#COMPREPLY[@]} -eq 1 && ${COMPREPLY[0]} == /* ]] && compopt -o nospace
                # Bash replaces only the part of a word after its last : or =, which is $2.
                word=${line##* }
                COMPREPLY=("${COMPREPLY[@]#"${word%"$2"}"}")
            }
            complete -F _coord coord ./coord
            """,
        ["zsh"] = $$"""
            _coord() {
                local answer
                answer=$("${words[1]}" __complete "${LBUFFER#* }" 2>/dev/null)
                if [[ $? -eq {{WantsFile}} ]]; then
                    _files
                    return
                fi
                local -a found
                found=("${(@f)answer}")
                [[ ${found[1]} == /* ]] && compadd -S '' -- $found || compadd -- $found
            }
            compdef _coord coord
            """,
        ["fish"] = $$"""
            function __coord_complete
                set -l line (string replace -r '^\S+\s' '' -- (commandline -cp))
                coord __complete "$line" 2>/dev/null
                test $status -eq {{WantsFile}}; and __fish_complete_path (commandline -ct)
            end
            complete -c coord -f -a '(__coord_complete)'
            """,
        ["pwsh"] = """
            Register-ArgumentCompleter -Native -CommandName coord -ScriptBlock {
                param($word, $tree, $cursor)
                $line = $tree.ToString().PadRight($cursor).Substring(0, $cursor) -replace '^\S+\s', ''
                coord __complete "$line" 2>$null | ForEach-Object {
                    [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
                }
            }
            """,
    };
}
