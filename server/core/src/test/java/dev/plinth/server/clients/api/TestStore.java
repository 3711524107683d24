package dev.plinth.server.clients.api;

import com.google.protobuf.StringValue;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.memory.DiskQuota;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.testing.FakeMember;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;

/** A real store with the services of a member, but without a log. */
public final class TestStore implements AutoCloseable {
    private final ServiceSurroundings around;

    /** Opens or creates the file {@code db} in the folder. */
    public TestStore(Path folder) {
        around =
                new ServiceSurroundings(
                        folder, MemoryBudget.unbounded(), Thread::startVirtualThread);
    }

    public ServiceContext context() {
        return around.context;
    }

    public FakeMember member() {
        return around.member;
    }

    /** Makes it refuse puts, as a keyspace does on a disk that is nearly full. */
    public void fillDisk() {
        around.quotas.limitDisk(
                new DiskQuota() {
                    @Override
                    public boolean mayGrow() {
                        return false;
                    }
                });
    }

    /** Its methods, with those of extensions. */
    public MethodTable methods(
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    added) {
        return methods(added, Map.of());
    }

    public MethodTable methods(
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>> added,
            Map<MethodDescriptor<StringValue, ?>, ServerStreamHandler.Method<StringValue>>
                    streams) {
        Services services = new Services(around.context, false, added);
        streams.forEach(services::addStream);
        return new MethodTable(
                services.methods(_ -> Meter.NONE),
                _ -> Meter.NONE,
                around.context.limits().messageBytesMax());
    }

    /** Turns authentication on, and returns the token of a user who is not root. */
    public String enableAuth() {
        around.addUser("guest", "guests");
        around.enableAuth();
        return Objects.requireNonNull(around.headersOf("guest").get("token"));
    }

    @Override
    public void close() {
        around.close();
    }
}
