using Microsoft.EntityFrameworkCore;

namespace CoordWeb;

public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Payment> Payments => Set<Payment>();

    public DbSet<Total> Totals => Set<Total>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Payment>().HasKey(payment => payment.Order);
        modelBuilder.Entity<Payment>().Property(payment => payment.Order).ValueGeneratedNever();
        modelBuilder.Entity<Total>().HasKey(total => total.At);
    }
}

public sealed record Payment(int Order, long FencingToken);

public sealed record Total(DateTimeOffset At, int Payments);
