// Clients of the service. Start it with `./coord up`. The first lines of each command's file say what to try.
return args switch
{
    ["lock", .. var rest] => await Locker.RunAsync(rest),
    ["sql", .. var rest] => await FencedSql.RunAsync(rest),
    ["lead", .. var rest] => await Leader.RunAsync(rest),
    ["queue", .. var rest] => await WorkQueue.RunAsync(rest),
    ["config", .. var rest] => await LiveConfiguration.RunAsync(rest),
    _ => Usage(),
};

static int Usage()
{
    Console.Error.WriteLine("""
        usage: Workers COMMAND ...
          lock    workers take turns at a lock, and a frozen one's write is refused
          sql     SQLite refuses an old fencing token
          lead    one of several workers leads
          queue   each entry is done once, even if consumers die
          config  a web application whose configuration changes while it runs
        """);
    return 2;
}
