#if !NET9_0_OR_GREATER
namespace System.Security.Cryptography.X509Certificates;

/// <summary>Does on .NET 8 what the class of this name does since .NET 9.</summary>
internal static class X509CertificateLoader
{
    public static X509Certificate2 LoadCertificateFromFile(string path) => new(path);

    public static X509Certificate2 LoadPkcs12FromFile(string path, string? password) => new(path, password);

    public static X509Certificate2Collection LoadPkcs12Collection(byte[] data, string? password)
    {
        X509Certificate2Collection all = [];
        all.Import(data, password);
        return all;
    }
}
#endif
