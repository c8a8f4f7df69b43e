namespace Orleans.Coord.Tree.Tests;

/// <summary>A long list is arranged for look-ups; what it gives is what a pass over it gives.</summary>
public sealed class AclIndexTests
{
    private static readonly string[] Schemes = ["digest", "sasl", "x509", "ip", "world", "other"];

    private static readonly string[] Ids =
    [
        "anyone", "a:b", "b:a", "super", "joe", "10.0.0.1", "10.0.0.0/8", "10.1.0.0/16", "0.0.0.0/0", "::1",
        "fe80::/10", "10.0.0.1/33", "no address", "",
    ];

    [Theory]
    [InlineData(81)]
    [InlineData(82)]
    [InlineData(83)]
    public void The_index_and_the_pass_agree(ulong seed)
    {
        var random = new SplitMix64(seed);
        int given = 0;
        for (int round = 0; round < 2_000; round++)
        {
            Acl[] acl = [.. Enumerable.Range(0, AclIndex.From + random.Below(8)).Select(_ => Entry(random))];
            var list = new AclList(2, Body.Of(w => Body.WriteAcl(w, acl)));
            byte[] caller = Caller(random);
            Permissions sum = 0;
            foreach (Acl entry in acl)
            {
                // One entry alone is too short for an index.
                var one = new AclList(3, Body.Of(w => Body.WriteAcl(w, entry)));
                Assert.False(one.Index.IsLong);
                sum |= AclRules.RightsOf(one, caller) & Permissions.All;
            }

            Assert.True(list.Index.IsLong);
            Assert.Equal(sum, AclRules.RightsOf(list, caller) & Permissions.All);
            for (int bit = 0; bit < 5; bit++)
            {
                var right = (Permissions)(1 << bit);
                Assert.Equal((sum & right) != 0, AclRules.Allows(list, right, caller));
                given += (sum & right) != 0 ? 1 : 0;
            }
        }

        Assert.InRange(given, 1_000, 9_000);
    }

    [Fact]
    public void The_super_user_may_do_anything_by_a_long_list_too()
    {
        Acl[] acl = [.. Enumerable.Range(0, 20).Select(i => new Acl(Permissions.Read, "digest", $"u{i}:p"))];
        var list = new AclList(2, Body.Of(w => Body.WriteAcl(w, acl)));
        var super = new CallerIdentities("127.0.0.1");
        Assert.False(AclRules.Allows(list, Permissions.Admin, super.Encoded));
        super.Add("super", "");
        Assert.True(AclRules.Allows(list, Permissions.Admin, super.Encoded));
    }

    [Fact]
    public void Judging_a_long_list_costs_what_the_caller_has_not_what_the_list_has()
    {
        Acl[] acl = [.. Enumerable.Range(0, 40_000).Select(i => new Acl(Permissions.Read, "digest", $"u{i}:p"))];
        var list = new AclList(2, Body.Of(w => Body.WriteAcl(w, acl)));
        var caller = new CallerIdentities("127.0.0.1");
        Assert.InRange(AclRules.CostOf(list, caller.Encoded), 1, 10);
    }

    private static Acl Entry(SplitMix64 random) => new(
        (Permissions)random.Below(32), Schemes[random.Below(Schemes.Length)], Ids[random.Below(Ids.Length)]);

    private static byte[] Caller(SplitMix64 random)
    {
        var who = new CallerIdentities(random.Below(2) == 0 ? "10.1.2.3" : "fe80::1");
        for (int i = random.Below(4); i > 0; i--)
        {
            who.Add(Schemes[random.Below(Schemes.Length)], Ids[random.Below(Ids.Length)]);
        }

        return who.Encoded;
    }
}
