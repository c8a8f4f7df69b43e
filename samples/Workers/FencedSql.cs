// A store other than PostgreSQL, here SQLite, refuses the write of a holder that has lost its lock. For PostgreSQL,
// call BeginTransactionAsync on the handle instead, as samples/OrderShop does. In two shells:
//
//     ./coord up
//     dotnet run --project samples/Workers -- sql 127.0.0.1:2181
using Microsoft.Data.Sqlite;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

internal static class FencedSql
{
    public static async Task<int> RunAsync(string[] args)
    {
        if (args is not [string servers])
        {
            Console.Error.WriteLine("usage: Workers sql HOST:PORT");
            return 2;
        }

        using var database = new SqliteConnection("Data Source=:memory:");
        database.Open();
        var accounts = new Accounts(database);
        accounts.Create();

        await using CoordClient ann = await CoordClient.ConnectAsync(servers);
        await using CoordClient bob = await CoordClient.ConnectAsync(servers);

        long annsToken = (await new CoordLock(ann, "/samples/accounts/shop").AcquireAsync()).FencingToken;
        long? annRead = accounts.TryRead("shop", annsToken);

        // Ann's session ends in the middle of her work, as it would in a long pause. She does not notice.
        await ann.DisposeAsync();

        await using CoordHandle bobs = await new CoordLock(bob, "/samples/accounts/shop").AcquireAsync();
        long? bobRead = accounts.TryRead("shop", bobs.FencingToken);

        Deposit("ann", annRead, 10, annsToken);
        Deposit("bob", bobRead, 25, bobs.FencingToken);
        Console.WriteLine($"the balance is {accounts.TryRead("shop", bobs.FencingToken)}");
        return 0;

        void Deposit(string who, long? read, long amount, long token) => Console.WriteLine(
            read is { } balance && accounts.TryWrite("shop", balance + amount, token)
                ? $"{who}, token {token}: wrote {balance + amount}"
                : $"{who}, token {token}: REFUSED");
    }
}
