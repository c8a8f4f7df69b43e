using System.Runtime.CompilerServices;
using System.Security.Cryptography;

[assembly: InternalsVisibleTo("Orleans.Coord.Server")]

namespace Orleans.Coord.Grains.Grid;

/// <summary>
/// The keys of the grid's grains: a random id, then a byte for the silo, then a byte for the member. The key names the
/// silo, so placement needs no directory. A member never changes its silo: a move makes a new member.
/// </summary>
internal static class GridKeys
{
    // Every id has this bit and no higher one, which tells these keys from those of the root group.
    private const int IdBit = 45;
    private const int PlaceBits = 16;

    /// <summary>A new id for a namespace. It is random, so two clusters never share one.</summary>
    public static long NewId() =>
        (1L << IdBit) | (BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & ((1L << IdBit) - 1));

    /// <summary>The key of a member of a namespace.</summary>
    public static long Of(long id, int silo, int member) => (id << PlaceBits) | ((long)silo << 8) | (uint)member;

    /// <summary>The id in a key.</summary>
    public static long IdOf(long key) => key >> PlaceBits;

    /// <summary>Whether a key is one of these.</summary>
    public static bool Contains(long key) => key >> (IdBit + PlaceBits) == 1;

    /// <summary>The member and its silo, in the form of the root group's keys.</summary>
    public static long PlaceOf(long key) => Contains(key) ? (ushort)key : key;

    /// <summary>Whether a silo makes a call, through the client that each silo has inside.</summary>
    public static bool IsFromSilo(IIncomingGrainCallContext call) =>
        (call.SourceId ?? default).Key.AsSpan().StartsWith("hosted-"u8);

    /// <summary>Passes a call on only if a silo makes it.</summary>
    public static Task OnlyFromSilos(IIncomingGrainCallContext call) =>
        IsFromSilo(call) ? call.Invoke() : throw new ReplicaRefusedException("Only silos may call this grain.");
}
