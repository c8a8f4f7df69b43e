using System.Buffers.Binary;
using System.Text;

namespace Orleans.Coord.Runtime;

/// <summary>Looks into a keytab, so that a wrong file stops the start and not each login.</summary>
internal static class Keytab
{
    private const int MaxBytes = 16 << 20;

    /// <summary>The realm of the file's first key.</summary>
    /// <exception cref="StartupException">It cannot be read, is no keytab, or has no key.</exception>
    public static string RealmOf(string path)
    {
        byte[] file;
        try
        {
            file = new FileInfo(path).Length <= MaxBytes ? File.ReadAllBytes(path) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unusable(path, $"it cannot be read ({e.Message})");
        }

        if (file is not [5, 2, ..])
        {
            throw Unusable(path, "it is not a keytab. Make one with ktadd in kadmin. If it is in base64, decode it");
        }

        // Each record has its length, the number of the principal's parts, and the realm after its own length. A record
        // whose length is negative is a hole that a removed key has left.
        for (ReadOnlySpan<byte> rest = file.AsSpan(2); rest.Length >= 2 * sizeof(int);)
        {
            long length = BinaryPrimitives.ReadInt32BigEndian(rest);
            int realmBytes = BinaryPrimitives.ReadUInt16BigEndian(rest[6..]);
            if (length == 0 || Math.Abs(length) > rest.Length - sizeof(int))
            {
                break;
            }

            if (length >= sizeof(int) + realmBytes)
            {
                return Encoding.UTF8.GetString(rest.Slice(2 * sizeof(int), realmBytes));
            }

            rest = rest[(sizeof(int) + (int)Math.Abs(length))..];
        }

        throw Unusable(path, "it has no whole key. Check it with klist -k");
    }

    private static StartupException Unusable(string path, string why) =>
        new($"Setting Coord:Kerberos:Keytab names {path}, but {why}.");
}
