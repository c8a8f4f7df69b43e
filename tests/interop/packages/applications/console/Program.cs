// Takes turns with others of its kind, for as long as it runs.
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

await using CoordDataSource coord = CoordDataSource.Create(args[0]);
CoordLock mutex = coord.CreateLock("/console/lock");
while (true)
{
    try
    {
        await using CoordHandle handle = await mutex.AcquireAsync();
        Console.WriteLine($"progress {handle.FencingToken}");
    }
    catch (CoordException e)
    {
        Console.WriteLine($"again, after: {e.Message}");
    }

    await Task.Delay(100);
}
