namespace Orleans.Coord.Tcp.Tests;

/// <summary>Members of all versions must read each other's founders.</summary>
public sealed class FoundersTests
{
    [Theory]
    [InlineData("", "0000000000000000000000000000000000000000000000000000000000000000")]
    [InlineData("1,2,7", "8600000000000000000000000000000000000000000000000000000000000000")]
    [InlineData("8,64,255", "0001000000000000010000000000000000000000000000000000000000000080")]
    public void Each_id_is_one_bit(string ids, string hex)
    {
        var founders = Founders.Of(ids.Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(static id => new ReplicaId(byte.Parse(id, System.Globalization.CultureInfo.InvariantCulture))));
        byte[] bytes = new byte[Founders.Bytes];
        founders.Write(bytes);
        Assert.Equal(hex, Convert.ToHexString(bytes));
        Assert.Equal(founders, Founders.Read([.. bytes, 0xFF]));
        Assert.Equal((ids, ids.Length == 0), (founders.ToString(), founders.IsEmpty));
    }
}
