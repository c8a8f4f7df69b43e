namespace Orleans.Coord.Testing;

/// <summary>The repository that the running tests were built from.</summary>
public static class Checkout
{
    public static string Root { get; } = FindRoot();

    private static string FindRoot()
    {
        DirectoryInfo? folder = new(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder!.FullName, "Orleans.Coord.sln")))
        {
            folder = folder.Parent;
        }

        return folder.FullName;
    }
}
