namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Among the services, it says that the tree of the client without a key belongs to this application alone. Work then
/// needs no record of its application, so renaming the project changes nothing.
/// </summary>
internal sealed class OwnTree;
