namespace Orleans.Coord;

/// <summary>
/// On Unix, .NET looks into the user's home folder whenever it checks a certificate, and throws if there is none. That
/// is so for a user without a name and without <c>HOME</c>, as container platforms make them.
/// </summary>
internal static class HomeFolder
{
    /// <summary>Names a home if the user has none. Only root can create it, and put authorities there.</summary>
    public static void Ensure()
    {
        if (!OperatingSystem.IsWindows() && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME"))
            && Environment.UserName.Length == 0)
        {
            Environment.SetEnvironmentVariable("HOME", "/nonexistent");
        }
    }
}
