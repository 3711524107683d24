package dev.plinth.server.rpc;

import io.grpc.MethodDescriptor;
import io.netty.util.AsciiString;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The gRPC methods that one port of the server offers, by their HTTP paths. Immutable. */
public final class MethodTable {
    /**
     * A method with everything that its calls need.
     *
     * @param messageBytesMax longer requests are refused before they are read
     */
    public record Entry(
            MethodDescriptor<?, ?> descriptor,
            Call.Handler handler,
            Meter meter,
            int messageBytesMax) {}

    private final Map<AsciiString, Entry> methods = new HashMap<>();
    private final Set<String> serviceNames = new HashSet<>();

    /**
     * @param meters creates the meter of each method
     */
    public MethodTable(
            List<ServedMethod> served,
            Function<MethodDescriptor<?, ?>, Meter> meters,
            int messageBytesMax) {
        for (ServedMethod method : served) {
            MethodDescriptor<?, ?> descriptor = method.descriptor();
            serviceNames.add(String.valueOf(descriptor.getServiceName()));
            methods.put(
                    path(descriptor),
                    new Entry(
                            descriptor,
                            method.handler(),
                            meters.apply(descriptor),
                            messageBytesMax));
        }
    }

    private static AsciiString path(MethodDescriptor<?, ?> method) {
        return AsciiString.of("/".concat(method.getFullMethodName()));
    }

    /** The method at a path; null if there is none. */
    @Nullable Entry find(AsciiString path) {
        return methods.get(path);
    }

    /** The entry for the method with this descriptor's full name; null if there is none. */
    public @Nullable Entry find(MethodDescriptor<?, ?> method) {
        return find(path(method));
    }

    /** etcd's error text for a path without a method. */
    String whyUnknown(String path) {
        int end = path.lastIndexOf('/');
        if (end <= 0 || path.charAt(0) != '/') {
            return "malformed method name: \"" + path + "\"";
        }
        String service = path.substring(1, end);
        return serviceNames.contains(service)
                ? "unknown method " + path.substring(end + 1) + " for service " + service
                : "unknown service " + service;
    }
}
