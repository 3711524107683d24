package dev.plinth.keyspaces.admin;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Disk;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Adds the {@link KeyspaceCalls} to the main store's API. This class creates the {@link
 * KeyspaceService} when the first call arrives. At the member's start, it deletes the uploaded
 * snapshots that an earlier run has left behind.
 */
public final class KeyspaceAdmin implements AutoCloseable {
    /** The name of the folder in the data directory that has the keyspaces' files. */
    static final String KEYSPACES_FOLDER = "keyspaces";

    /**
     * The parts of the member that the service uses. Getting them should start no thread, because
     * {@code plinth ctl doctor} calls the service even in clusters without keyspaces.
     *
     * @param replicas returns the replicas and their files. Calling it may start the keyspaces, so
     *     it is only called if keyspaces have files
     * @param whyMemoryIsInsufficient takes a number of keyspaces, and returns why the member's
     *     memory is not enough for them; null if it is enough
     */
    public record Parts(
            KeyspaceControl control,
            LocalKeyspaces local,
            Supplier<Replicas> replicas,
            ClientListeners listeners,
            IntFunction<@Nullable String> whyMemoryIsInsufficient) {}

    private final ServerConfig config;
    private final Disk disk;
    private final ServiceContext main;
    private final Supplier<Parts> parts;
    private @Nullable KeyspaceService service;

    /**
     * @param main the main store's services
     * @param parts is called once, when the first request arrives
     */
    public KeyspaceAdmin(
            ServerConfig config, Disk disk, ServiceContext main, Supplier<Parts> parts) {
        this.config = config;
        this.disk = disk;
        this.main = main;
        this.parts = parts;
    }

    /** Returns the folder for uploaded snapshots. */
    static Path uploadsFolder(Path dataDir) {
        return dataDir.resolve(KEYSPACES_FOLDER).resolve(".uploads");
    }

    /**
     * Removes the uploads of an earlier run, and adds the methods.
     *
     * @param registerMethod the main store's {@code RunningMember::serve}, which admits only root
     */
    public void attach(
            BiConsumer<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    registerMethod) {
        removeUploads();
        for (var method :
                List.of(
                        KeyspaceCalls.REPORT,
                        KeyspaceCalls.CHECK,
                        KeyspaceCalls.CHANGE,
                        KeyspaceCalls.TRANSFER,
                        KeyspaceCalls.FORWARD)) {
            registerMethod.accept(method, (request, call) -> serve(method, request, call));
        }
    }

    /** Serves {@link KeyspaceCalls#SNAPSHOT}, for {@code RunningMember::serveStream}. */
    public ServerStreamHandler.Method<StringValue> snapshotHandler() {
        return (request, _, sender) -> service().sendSnapshot(request, sender);
    }

    private void removeUploads() {
        Path folder = uploadsFolder(config.identity().dataDir());
        try {
            if (disk.exists(folder)) {
                for (String name : disk.list(folder)) {
                    disk.unlink(folder.resolve(name));
                }
            }
        } catch (IOException e) {
            main.measurements().log().error("failed to remove an uploaded snapshot", e);
        }
    }

    private void serve(MethodDescriptor<?, ?> method, StringValue request, UnaryCall call)
            throws RefusedException {
        service().serve(method, request, call);
    }

    private synchronized KeyspaceService service() {
        if (service == null) {
            service = new KeyspaceService(config, disk, main, parts.get());
        }
        return service;
    }

    /** Ends the transfers of snapshots. */
    @Override
    public synchronized void close() {
        if (service != null) {
            service.close();
        }
    }
}
