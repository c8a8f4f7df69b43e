using System.Formats.Tar;
using System.IO.Compression;
using System.Text;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Dumps and command files give the same result however they were saved, or say what is wrong where.</summary>
public sealed class FilesTests : IAsyncLifetime
{
    private const string Heading = """{"coordDump":1,"root":"/config","zxid":"0x9","znodes":2}""" + "\n";
    private const string Good = Heading + """{"path":""}""" + "\n" + """{"path":"/db","data":"grüße"}""" + "\n";

    private readonly CommandLineProbe _coord = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-files-").FullName;
    private CoordTestServer _server = null!;
    private CoordClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync(static options => options.Settings["MaxReplyBytes"] = "2000000");
        _client = await _server.ConnectAsync(
            static options => options.ConnectTimeout = options.OperationTimeout = Eventually.Patience);
        _coord.Environment["COORD_SERVERS"] = _server.ConnectionString;
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_dump_is_loaded_however_it_was_saved()
    {
        byte[][] files =
        [
            Encoding.UTF8.GetBytes("\uFEFF" + Good),
            Encoding.Unicode.GetBytes("\uFEFF" + Good.ReplaceLineEndings("\r\n")),
            Encoding.UTF8.GetBytes("\n " + Good.ReplaceLineEndings(" \n\t\n")),
            Encoding.UTF8.GetBytes(Good.ToUpperInvariant().Replace("/DB", "/db").Replace("GRÜßE", "grüße")),
            Encoding.UTF8.GetBytes(Heading + "{\"path\":\"/db\",\"data\":\"grüße\"}\n{\"path\":\"/\",\"data\":null}"),
            Zip(Encoding.UTF8.GetBytes(Good)),
        ];
        for (int i = 0; i < files.Length; i++)
        {
            _coord.Input = files[i];
            await RunAsync(ExitCode.Ok, "load", "-", $"/{i}");
            Assert.Equal("grüße", await DataAsync($"/{i}/db"));
        }
    }

    [Fact]
    public async Task A_wrong_line_is_refused_with_file_line_and_cause_before_anything_is_written()
    {
        (string Line, string Cause)[] mistakes =
        [
            ("""{"path":"/db","value":"x"}""", "the key \"value\" is unknown"),
            ("""{"path":"/db","data":"x","DATA":"y"}""", "is there twice"),
            ("""{"path":"/db","data":"grüße"}""", "not valid UTF-8"),
            ("""{"path":"/db","data":5}""", "\"data\" must be text"),
            ("""{"path":"/db","data":"\ud800"}""", "half of a character"),
            ("""{"path":"/db","data":"x","dataBase64":"eA=="}""", "Keep one"),
            ("""{"path":"/db","dataBase64":"!"}""", "not valid base64"),
            ("""{"path":"/db","kind":"lasting"}""", "must be one of"),
            ("""{"path":"/db","kind":"ttl"}""", "ttlMs"),
            ("""{"path":"/db","acl":[]}""", "\"acl\" is empty"),
            ("""{"path":"/db","acl":[null]}""", "an array of texts"),
            ("""{"path":"/db","acl":["ann"]}""", "not an access control entry"),
            ("""{"path":"/a/../db"}""", "not a valid path"),
            ("""{"path":null}""", "\"path\" is missing"),
            ("""{"path":""}""", "in the dump twice"),
            ("""{"path":"/db" "data":"x"}""", "not valid JSON at column 15"),
            ("", "not complete"),
        ];
        string file = Path.Combine(_folder, "edited.jsonl");
        foreach ((string line, string cause) in mistakes)
        {
            await File.WriteAllTextAsync(file, Heading + "{\"path\":\"\"}\n" + line + "\n", Encoding.Latin1);

            string said = await RunAsync(ExitCode.Failed, "load", file, "--overwrite");

            Assert.Contains(
                cause == "not valid UTF-8" ? $"{file}: " : $"{file}, line 3: ", said, StringComparison.Ordinal);
            Assert.Contains(cause, said, StringComparison.Ordinal);
        }

        Assert.Null(await _client.ExistsAsync("/config"));
    }

    [Fact]
    public async Task A_tar_that_another_tool_has_packed_again_keeps_data_and_lists()
    {
        await _client.CreateAsync("/a", "top"u8.ToArray());
        await _client.CreateAsync("/a/b", "folder"u8.ToArray(), acl: [Acl.Open, new(Permissions.Read, "ip", "::1")]);
        await _client.CreateAsync("/a/b/c", "leaf"u8.ToArray());
        (string tar, string files) = (Path.Combine(_folder, "a.TAR"), Path.Combine(_folder, "files"));
        await RunAsync(ExitCode.Ok, "dump", "/a", "-o", tar);
        await TarFile.ExtractToDirectoryAsync(tar, Directory.CreateDirectory(files).FullName, overwriteFiles: false);
        await File.WriteAllBytesAsync(Path.Combine(files, "._b"), [0, 5, 0x16, 7, 0, 2]);
        var again = new MemoryStream();
        using (var writer = new TarWriter(again, TarEntryFormat.V7))
        {
            Array.ForEach(
                ["b/c", "._b", ".znode", ".coord-dump.jsonl", "b/.znode"],
                name => writer.WriteEntry(Path.Combine(files, name), "./" + name));
        }

        _coord.Input = again.ToArray();
        await RunAsync(ExitCode.Ok, "load", "-", "/copy");

        await RunAsync(ExitCode.Ok, "diff", "/a", "/copy", "--acl");
        Assert.Matches(
            "The second subtree, at .*, cannot be read. There is no znode /gone",
            await RunAsync(ExitCode.Failed, "diff", "/a", "/gone"));
    }

    [Fact]
    public async Task A_subtree_that_is_too_large_for_memory_comes_back_whole_and_in_order()
    {
        List<string> paths = ["/t"];
        for (int i = 0; paths.Count < 1500; i++)
        {
            // Wide at the top and narrow below, with names that sort differently from their paths.
            paths.AddRange(Enumerable.Range(0, i == 0 ? 300 : 2).Select(n => $"{paths[i]}/{n / 2}{"-"[..(n % 2)]}"));
        }

        await Task.WhenAll(paths.Select((path, i) => _client.CreateAsync(path, new byte[i % 100 == 0 ? 900_000 : i])));
        string file = Path.Combine(_folder, "t.jsonl.gz");

        Assert.Equal(
            paths.Order(Comparer<string>.Create(Znodes.Compare)),
            (await RunAsync(ExitCode.Ok, "ls", "-R", "/t")).Split('\n', StringSplitOptions.RemoveEmptyEntries));
        await RunAsync(ExitCode.Ok, "dump", "/t", "-o", file);
        Assert.Equal(0x1f, (await File.ReadAllBytesAsync(file))[0]);
        await RunAsync(ExitCode.Ok, "load", file, "/copy");
        await RunAsync(ExitCode.Ok, "diff", "/t", "/copy");
    }

    [Fact]
    public async Task A_load_that_stops_half_way_says_what_stayed_and_how_to_go_on()
    {
        _coord.Input = Encoding.UTF8.GetBytes(Heading + """{"path":"","acl":["world:anyone:ra"]}""" + "\n"
            + """{"path":"/db","data":"x"}""");

        string said = await RunAsync(ExitCode.Denied, "load", "-");

        Assert.Contains("1 znode created, and these stay in /config", said, StringComparison.Ordinal);
        Assert.Contains("run the same command with --skip", said, StringComparison.Ordinal);
        await _client.SetAclAsync("/config", [Acl.Open]);
        await RunAsync(ExitCode.Ok, "load", "-", "--skip");
        Assert.Equal("x", await DataAsync("/config/db"));
    }

    [Fact]
    public async Task A_file_of_commands_runs_however_it_was_saved_and_names_the_line_that_fails()
    {
        const string Commands =
            "\uFEFFCREATE /s \\\r\n  \"C:\\temp\"\r\n\r\n# no more \\\r\ncoord create /t grüße\r\n";
        _coord.Input = Encoding.Unicode.GetBytes(Commands + "get /none\r\ncreate /never\r\n");

        Assert.Contains("stopped at line 6", await RunAsync(ExitCode.Failed, "shell"), StringComparison.Ordinal);

        Assert.Equal(["C:\\temp", "grüße"], [await DataAsync("/s"), await DataAsync("/t")]);
        _coord.Input = Encoding.Latin1.GetBytes("set /t größe");
        Assert.Contains("this is not valid UTF-8", await RunAsync(ExitCode.Failed, "shell"));
        Assert.Null(await _client.ExistsAsync("/never"));
    }

    [Fact]
    public async Task What_is_printed_is_what_is_stored()
    {
        await _client.CreateAsync("/p", (byte[])[.. "[\""u8, 0xfc, .. "\"]"u8]);
        await _client.CreateAsync("/p/blank ", "[\"\\ud800\"]"u8.ToArray());

        Assert.Equal("blank \n", await RunAsync(ExitCode.Ok, "ls", "/p"));
        Assert.StartsWith("00000000  5b 22 fc", await RunAsync(ExitCode.Ok, "get", "/p"), StringComparison.Ordinal);
        Assert.Equal("[\"\\ud800\"]\n", await RunAsync(ExitCode.Ok, "get", "/p/blank "));
    }

    [Fact]
    public async Task Text_stays_text_in_a_dump()
    {
        await _client.CreateAsync("/e", Encoding.UTF8.GetBytes("😀\u00a0\\u00A0"));

        Assert.Contains("\"😀\u00a0\\\\u00A0\"", await RunAsync(ExitCode.Ok, "dump", "/e"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Children_whose_names_fit_into_no_reply_are_all_listed_and_walked()
    {
        string[] names = [.. Enumerable.Range(0, 300).Select(static i => $"{i:000}".PadRight(10_000, 'x'))];
        await _client.CreateAsync("/wide");
        await Task.WhenAll(names.Select(name => _client.CreateAsync("/wide/" + name)));
        Assert.True((await _client.GetChildrenPageAsync("/wide", limit: int.MaxValue)).HasMore);

        Assert.Equal(names, (await RunAsync(ExitCode.Ok, "ls", "/wide")).Split('\n')[..^1]);
        Assert.Equal(names.Length + 1, (await RunAsync(ExitCode.Ok, "ls", "-R", "/wide")).Count('\n'));
        Assert.Equal(
            $"{names[7]}\n{names[8]}\n", await RunAsync(ExitCode.Ok, "ls", "/wide", "--after", "007", "-n", "2"));
        Assert.EndsWith(
            $" {names[7]}\n", await RunAsync(ExitCode.Ok, "ls", "-l", "/wide", "--after", "007", "-n", "1"),
            StringComparison.Ordinal);
    }

    private static byte[] Zip(byte[] bytes)
    {
        var packed = new MemoryStream();
        using (var zip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            zip.Write(bytes);
        }

        return packed.ToArray();
    }

    private async Task<string> DataAsync(string path) =>
        Encoding.UTF8.GetString((await _client.GetAsync(path)).Data.Span);

    // Returns all that the command has printed.
    private async Task<string> RunAsync(int code, params string[] line)
    {
        _coord.Out.GetStringBuilder().Clear();
        _coord.Error.GetStringBuilder().Clear();
        int ended = await _coord.RunAsync([.. line, "--timeout", "180s"]);
        string said = _coord.Out.ToString() + _coord.Error;
        Assert.True(ended == code, $"code {ended}: {said}");
        return said;
    }
}
