using System.ComponentModel.DataAnnotations.Schema;
using Microsoft.EntityFrameworkCore;

namespace Orleans.Coord.Postgres.Tests.Fencing;

/// <summary>The tests' table in EF Core, with its retrying strategy.</summary>
internal sealed class AccountDb(string database) : DbContext
{
    public DbSet<Account> Accounts => Set<Account>();

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.UseNpgsql(database, static npgsql => npgsql.EnableRetryOnFailure());
}

[Table("account")]
internal sealed class Account
{
    [Column("id")]
    public int Id { get; set; }

    [Column("balance")]
    public int Balance { get; set; }
}
