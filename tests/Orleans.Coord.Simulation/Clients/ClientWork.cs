using System.Globalization;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Simulation;

/// <summary>What a client asks for, at random.</summary>
internal sealed class ClientWork(SimClient client, ClientRegisters registers)
{
    private readonly List<string> _ownChildren = [];

    /// <summary>Some requests, one after the other.</summary>
    public void Work()
    {
        for (int i = client.Random.Below(1 + (client.World.Options.Pipeline / 2)); i >= 0; i--)
        {
            AskSomething();
        }
    }

    /// <summary>A request was answered with success.</summary>
    public void OnDone(SimRequest request, ReadOnlySpan<byte> body)
    {
        switch (request.Op)
        {
            case OpCode.Create or OpCode.Create2
                when request.Path.StartsWith(SimClient.Folder, StringComparison.Ordinal):
                _ownChildren.Add(System.Text.Encoding.UTF8.GetString(new JuteReader(body).ReadString()));
                break;
            case OpCode.Delete:
                _ownChildren.Remove(request.Path);
                break;
        }
    }

    /// <summary>
    /// Linearizable reads in one request (docs/reference/protocol.md), of clients that do without sync.
    /// </summary>
    public void ReadLinearizably()
    {
        if (!client.Linearizes || !client.Extras.OneIn(4))
        {
            return;
        }

        bool watch = client.Extras.OneIn(3);
        bool children = client.Extras.OneIn(2);
        string path = children ? SimClient.Folder : "/r" + client.Extras.Below(client.World.Options.Registers);
        client.ReadLinearizably(
            children ? OpCode.GetChildren2 : OpCode.Exists, RequestBody.Read(path, watch), path, Purpose.Plain, watch);
    }

    private void AskSomething()
    {
        string register = "/r" + client.Random.Below(client.World.Options.Registers);
        switch (client.Random.Below(14))
        {
            case 0 or 1 or 2:
                registers.Set(register, client.Random.OneIn(2) ? -1 : registers.KnownVersion(register));
                break;
            case 3:
                registers.Create(register);
                break;
            case 4 when client.Random.OneIn(4):
                registers.Delete(register);
                break;
            case 5 or 6:
                registers.Read(register);
                break;
            case 7:
                client.Send(OpCode.GetData, RequestBody.Read(register, true), register, watch: true);
                break;
            case 8:
                client.Send(OpCode.Exists, RequestBody.Read(register, true), register, watch: true);
                break;
            case 9:
                client.Send(
                    OpCode.GetChildren2, RequestBody.Read(SimClient.Folder, true), SimClient.Folder, watch: true);
                break;
            case 10 or 11:
                WorkOnChildren();
                break;
            case 12:
                registers.Multi(register);
                break;
            default:
                client.Send(OpCode.GetData, RequestBody.Read(register, false), register);
                break;
        }
    }

    private void WorkOnChildren()
    {
        if (_ownChildren.Count > 0 && client.Random.OneIn(2))
        {
            string path = client.Random.PickOf(_ownChildren);
            client.Send(OpCode.Delete, RequestBody.Versioned(path, -1), path);
            return;
        }

        // 0 to 3: persistent or ephemeral, with a sequence number or without.
        int flags = client.Random.Below(4);
        string end = (flags & 2) != 0 ? "-" : client.Id.ToString(CultureInfo.InvariantCulture);
        string name = SimClient.Folder + "/n" + end;
        OpCode op = client.Random.OneIn(2) ? OpCode.Create : OpCode.Create2;
        client.Send(op, RequestBody.Create(name, client.NextValue(), flags), name);
    }
}
