using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Messaging;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.HostileGrains;

/// <summary>Writes Orleans' messages with Orleans' own encoder, but without the rules of its client library.</summary>
internal abstract class RawClient(IServiceProvider services)
{
    private readonly object _encoder = services.GetRequiredService(Internal("Messaging.MessageSerializer"));

    /// <summary>The class that Orleans generates for each method, by the method's name.</summary>
    protected static ILookup<string, Type> Calls { get; } =
        new[] { typeof(IZnodeGrain), typeof(IGrain), typeof(IManagementGrain) }
            .SelectMany(static type => type.Assembly.GetTypes())
            .Where(static type => type.Name.StartsWith(
                type.IsGenericType ? "Invokable_IAsyncEnumerable" : "Invokable_", StringComparison.Ordinal))
            .Select(static type => type.IsGenericType ? type.MakeGenericType(typeof(ZnodeChanges)) : type)
            .ToLookup(static type => ((IInvokable)Activator.CreateInstance(type)!).GetMethodName());

    protected IGrainFactory Grains => services.GetRequiredService<IGrainFactory>();

    protected static void Set(object target, string name, object? value)
    {
        PropertyInfo property = target.GetType().GetProperty(name)!;
        property.SetValue(target, property.PropertyType.IsEnum ? Enum.Parse(property.PropertyType, $"{value}") : value);
    }

    protected async Task<SiloAddress> FindSiloAsync()
    {
        Uri gateway = (await services.GetRequiredService<IGatewayListProvider>().GetGateways())
            .MinBy(static one => one.Port)!;
        return SiloAddress.New(IPAddress.Parse(gateway.Host), gateway.Port, 0);
    }

    protected byte[] Greeting(GrainId client)
    {
        Type type = Internal("Messaging.ConnectionPreamble");
        object greeting = Activator.CreateInstance(type)!;
        Set(greeting, "NodeIdentity", client);
        Set(greeting, "ClusterId", "coord");
        object codec = services.GetRequiredService(typeof(Serializer<>).MakeGenericType(type));
        byte[] bytes = (byte[])codec.GetType().GetMethod("SerializeToArray")!.Invoke(codec, [greeting])!;
        return [.. BitConverter.GetBytes(bytes.Length), .. bytes];
    }

    protected object Request(IInvokable call, GrainId client, GrainId target, SiloAddress silo, long number = 1)
    {
        object message = Activator.CreateInstance(Internal("Message"))!;
        Set(message, "BodyObject", call);
        Set(message, "Id", Activator.CreateInstance(Internal("CorrelationId"), number));
        Set(message, "Direction", "Request");
        Set(message, "SendingGrain", client);
        Set(message, "TargetGrain", target);
        Set(message, "TargetSilo", silo);
        Set(message, "InterfaceType",
            services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(call.GetInterfaceType()));
        return message;
    }

    protected byte[] Encode(object message)
    {
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        _encoder.GetType().GetMethod("Write")!.Invoke(_encoder, [pipe.Writer, message]);
        pipe.Writer.Complete();
        return pipe.Reader.TryRead(out ReadResult read) ? read.Buffer.ToArray() : [];
    }

    private static Type Internal(string name) =>
        typeof(ClusterOptions).Assembly.GetType($"Orleans.Runtime.{name}", throwOnError: true)!;
}
