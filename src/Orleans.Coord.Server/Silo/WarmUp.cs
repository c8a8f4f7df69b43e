using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tcp;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Compiles the code that only a leader runs, before this member leads. Otherwise writers would wait for the compiler
/// in the first moments of a term. Then it runs the <see cref="Rehearsal"/>.
/// </summary>
internal static class WarmUp
{
    private const int Rounds = 24;

    // The compiler works on another thread, and needs time between the rounds.
    private const int RestMs = 60;

    private static readonly Assembly[] _assemblies =
    [
        typeof(RaftNode).Assembly, typeof(Replica).Assembly, typeof(DataDirectory).Assembly,
        typeof(TcpPeerTransport).Assembly,
    ];

    private static int _starts;

    /// <summary>Starts on a thread of its own, once in each process. It takes about a second of one core.</summary>
    /// <param name="isInGroup">Whether it has other members. A silo alone already leads.</param>
    public static void Start(bool isInGroup)
    {
        if (Interlocked.Increment(ref _starts) == 1)
        {
            new Thread(() => Run(isInGroup)) { IsBackground = true, Name = "Warm-up" }.Start();
        }
    }

    private static void Run(bool isInGroup)
    {
        try
        {
            if (isInGroup)
            {
                Compile();
            }

            Rehearse();
        }
        catch (Exception e) when (e is OutOfMemoryException or IOException or ReflectionTypeLoadException)
        {
            // The silo works without a warm-up, so this must not end it.
        }
    }

    private static void Rehearse()
    {
        var rehearsal = new Rehearsal();
        for (int round = 0; round < Rounds; round++)
        {
            Thread.Sleep(RestMs);
            rehearsal.RunRound();
        }
    }

    private static void Compile()
    {
        const BindingFlags Own = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public
            | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        foreach (Type type in _assemblies.SelectMany(assembly => assembly.GetTypes()))
        {
            foreach (MethodBase method in type.GetMembers(Own).OfType<MethodBase>())
            {
                // Generic code is compiled for its type arguments, which only its callers name.
                bool isOpen = method.ContainsGenericParameters || type.ContainsGenericParameters;
                if (!isOpen && HasCode(method))
                {
                    RuntimeHelpers.PrepareMethod(method.MethodHandle);
                }
            }
        }
    }

    private static bool HasCode(MethodBase method) =>
        (method.Attributes & (MethodAttributes.Abstract | MethodAttributes.PinvokeImpl)) == 0
        && (method.MethodImplementationFlags & MethodImplAttributes.CodeTypeMask) == MethodImplAttributes.IL;
}
