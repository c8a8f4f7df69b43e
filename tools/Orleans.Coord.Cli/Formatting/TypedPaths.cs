using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>Reads paths that a user types.</summary>
internal static class TypedPaths
{
    extension(Znodes)
    {
        /// <summary>
        /// An absolute path, from a folder and a path that may be relative. Removes <c>.</c>, <c>..</c> and extra
        /// slashes.
        /// </summary>
        /// <exception cref="CliException">The server would refuse the path.</exception>
        public static string Resolve(string folder, string path)
        {
            var names = new List<string>();
            string whole = path.StartsWith('/') ? path : folder + "/" + path;
            foreach (string name in whole.Split('/', StringSplitOptions.RemoveEmptyEntries))
            {
                if (name == ".." && names.Count > 0)
                {
                    names.RemoveAt(names.Count - 1);
                }
                else if (name is not ("." or ".."))
                {
                    names.Add(name);
                }
            }

            string resolved = "/" + string.Join('/', names);
            return ZnodePath.IsValid(Encoding.UTF8.GetBytes(resolved))
                ? resolved
                : throw CliException.Usage($"'{path}' is not a valid path: it has characters that ZooKeeper does not "
                    + "allow.");
        }
    }
}
