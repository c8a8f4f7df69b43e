using Microsoft.Data.Sqlite;

/// <summary>
/// Rows that remember the highest fencing token that they have seen. The check and the write are one statement, so
/// nothing can come between them.
/// </summary>
internal sealed class Accounts(SqliteConnection database)
{
    public void Create() => Run("""
        CREATE TABLE account (name TEXT PRIMARY KEY, balance BIGINT NOT NULL, token BIGINT NOT NULL);
        INSERT INTO account VALUES ('shop', 100, 0)
        """);

    /// <summary>
    /// Reads a balance; null if a later holder has been here. It raises the token too, or an earlier holder could still
    /// write between this read and the write that follows it.
    /// </summary>
    public long? TryRead(string name, long token) => Run(
        "UPDATE account SET token = @token WHERE name = @name AND token <= @token RETURNING balance",
        new("@name", name), new("@token", token));

    /// <summary>Writes a balance, unless a later holder has been here.</summary>
    public bool TryWrite(string name, long balance, long token) => Run(
        "UPDATE account SET balance = @balance, token = @token WHERE name = @name AND token <= @token RETURNING token",
        new("@name", name), new("@balance", balance), new("@token", token)) is not null;

    private long? Run(string statement, params SqliteParameter[] parameters)
    {
        using var command = new SqliteCommand(statement, database);
        command.Parameters.AddRange(parameters);
        return (long?)command.ExecuteScalar();
    }
}
