namespace Orleans.Coord.Grains;

/// <summary>A znode's data and stat.</summary>
/// <param name="Data">The data; empty if the znode's data are null.</param>
/// <param name="Stat">The stat of the same moment.</param>
/// <param name="Zxid">The newest zxid that the replica had applied.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeValue")]
public sealed record ZnodeValue(
    [property: Id(0)] byte[] Data, [property: Id(1)] Stat Stat, [property: Id(2)] long Zxid);

/// <summary>A znode's children and stat.</summary>
/// <param name="Names">Names without the path.</param>
/// <param name="Stat">The stat of the same moment.</param>
/// <param name="Zxid">The newest zxid that the replica had applied.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeNames")]
public sealed record ZnodeNames(
    [property: Id(0)] string[] Names, [property: Id(1)] Stat Stat, [property: Id(2)] long Zxid);

/// <summary>A znode's access control list and stat.</summary>
/// <param name="Entries">The list. A caller without the admin permission sees digests as <c>user:x</c>.</param>
/// <param name="Stat">The stat of the same moment; its <c>Aversion</c> is the list's version.</param>
/// <param name="Zxid">The newest zxid that the replica had applied.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeAccess")]
public sealed record ZnodeAccess(
    [property: Id(0)] Acl[] Entries, [property: Id(1)] Stat Stat, [property: Id(2)] long Zxid);

/// <summary>A created znode.</summary>
/// <param name="Path">Its path, with the number of a sequential one.</param>
/// <param name="Zxid">The write's zxid.</param>
/// <param name="Stat">Its stat.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeCreated")]
public sealed record ZnodeCreated(
    [property: Id(0)] string Path, [property: Id(1)] long Zxid, [property: Id(2)] Stat Stat);
