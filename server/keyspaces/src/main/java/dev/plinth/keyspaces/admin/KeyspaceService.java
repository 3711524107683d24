package dev.plinth.keyspaces.admin;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.ThrottledDisk;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.api.maintenance.SnapshotStream;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.StreamSender;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Disk;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Serves the {@link KeyspaceCalls}. The server's core has already checked that the caller is root,
 * and runs these methods on threads that may block.
 */
final class KeyspaceService implements AutoCloseable {
    private static final long QUORUM_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final ServiceContext mainStore;
    private final KeyspaceAdmin.Parts parts;
    private final Disk disk;
    private final Path dataDir;
    private final Certificates certificates;
    private final Transfers transfers;
    private final ReportBuilder reports;

    KeyspaceService(
            ServerConfig config, Disk disk, ServiceContext mainStore, KeyspaceAdmin.Parts parts) {
        this.mainStore = mainStore;
        this.parts = parts;
        this.disk = disk;
        this.dataDir = config.identity().dataDir().toAbsolutePath();
        this.certificates = new Certificates(config);
        this.transfers =
                new Transfers(
                        new ThrottledDisk(
                                disk, mainStore.measurements().clock(), LockSupport::parkNanos),
                        dataDir,
                        mainStore.measurements().clock(),
                        mainStore.random(),
                        this::scheduleIdleCheck,
                        mainStore.measurements().log());
        this.reports =
                new ReportBuilder(
                        parts.local(),
                        parts.listeners(),
                        mainStore.state().member(),
                        certificates,
                        new KeyspaceFindings(
                                this::idsWithStrayFiles,
                                new RetainedFiles(
                                        disk, dataDir.resolve(KeyspaceAdmin.KEYSPACES_FOLDER)),
                                certificates));
    }

    /** Schedules a task that looks for idle transfers. */
    private void scheduleIdleCheck(Runnable task) {
        var _ =
                mainStore
                        .threads()
                        .timer()
                        .schedule(
                                () -> mainStore.threads().background().execute(task),
                                Transfers.IDLE_TIMEOUT_NANOS / 4,
                                TimeUnit.NANOSECONDS);
    }

    void serve(MethodDescriptor<?, ?> method, StringValue request, UnaryCall call)
            throws RefusedException {
        try {
            if (method.equals(KeyspaceCalls.FORWARD)) {
                forward(decode(request, KeyspaceCalls.ForwardRequest.class), call);
            } else {
                InsightCalls.respond(call, run(method, request, call));
            }
        } catch (IOException e) {
            throw RefusedException.withUnknownStatus(String.valueOf(e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw RefusedException.of(EtcdError.STOPPED);
        }
    }

    private Object run(MethodDescriptor<?, ?> method, StringValue request, UnaryCall call)
            throws RefusedException, IOException, InterruptedException {
        if (method.equals(KeyspaceCalls.REPORT)) {
            return reports.build(decode(request, MemberReport.Request.class), call.nanosLeft());
        }
        if (method.equals(KeyspaceCalls.TRANSFER)) {
            return transfer(ChunkJson.split(request));
        }
        ChangeRequest change = decode(request, ChangeRequest.class);
        if (method.equals(KeyspaceCalls.CHECK)) {
            return executorFor(change, call).check();
        }
        ChangeRequest.Content content = change.content();
        Upload upload = content == null ? null : transfers.take(content.upload());
        try {
            return executorFor(change, call).execute(upload == null ? null : upload.path());
        } finally {
            transfers.discard(upload);
        }
    }

    private static <T> T decode(StringValue request, Class<T> type) {
        try {
            return InsightCalls.decode(request, type);
        } catch (RuntimeException e) {
            // Prefer the cause's message: if a record rejects its fields, Gson's own message quotes
            // all of them.
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            String reason = Objects.requireNonNullElse(cause.getMessage(), "a field is missing");
            throw Status.INVALID_ARGUMENT
                    .withDescription(
                            "malformed request: "
                                    + SafeText.of(reason.lines().findFirst().orElse("")))
                    .asRuntimeException();
        }
    }

    /**
     * Creates the executor for a change. It first does a linearizable read of the main store,
     * because the rules need the current catalog.
     */
    private ChangeExecutor executorFor(ChangeRequest change, UnaryCall call)
            throws InterruptedException {
        if (!ReportBuilder.succeedsWithin(
                ReportBuilder.startLinearizableRead(mainStore.state().member()),
                QUORUM_TIMEOUT_NANOS)) {
            throw Status.UNAVAILABLE.withDescription(KeyspaceCalls.NO_QUORUM).asRuntimeException();
        }
        return new ChangeExecutor(
                parts, certificates, transfers, change, Client.of(call.call()).origin());
    }

    /** Runs one step of the upload or download of a keyspace's snapshot. */
    private Object transfer(ChunkJson request) throws RefusedException, IOException {
        Transfer step = decode(request.document(), Transfer.class);
        // ChunkJson has moved the base64 data out of the JSON document. Only data with JSON escapes
        // stays in the document.
        String data = request.base64().isEmpty() ? step.data() : request.base64();
        return switch (step.action()) {
            case UPLOAD -> transfers.beginUpload(step.bytes());
            case DOWNLOAD -> download(KeyspaceLookup.replica(parts.local(), step.keyspace()));
            case WRITE_PIECE -> transfers.write(step.id(), step.bytes(), data);
            case READ_PIECE -> transfers.read(step.id(), step.bytes());
            case CANCEL -> {
                transfers.end(step.id());
                yield new Transfer.Progress(
                        step.id(), /* totalBytes= */ 0, /* pieceBytes= */ 0, /* data= */ "");
            }
        };
    }

    private Transfer.Progress download(Replica replica) throws RefusedException, IOException {
        return transfers.beginDownload(
                () -> replica.services().state().backend().get().snapshot(),
                /* isReplicaRunning= */ () ->
                        replica.equals(parts.local().replica(replica.clusterId())),
                mainStore.threads().background());
    }

    /**
     * Streams a keyspace's snapshot to the caller. The work runs on a thread of the replica, so
     * that the replica can interrupt it before it closes its database.
     */
    void sendSnapshot(StringValue request, StreamSender sender)
            throws RefusedException, InterruptedException {
        String name =
                Objects.requireNonNullElse(
                        decode(request, KeyspaceCalls.SnapshotRequest.class).keyspace(), "");
        ServiceContext keyspace = KeyspaceLookup.replica(parts.local(), name).services();
        FutureTask<Boolean> sending =
                new FutureTask<>(() -> {
                    SnapshotStream.sendKeyspaceSnapshot(keyspace, mainStore, sender);
                    return true;
                });
        try {
            keyspace.threads().background().execute(sending);
            var _ = sending.get();
        } catch (RejectedExecutionException e) {
            throw snapshotFailure(name, e);
        } catch (ExecutionException e) {
            throw snapshotFailure(name, Objects.requireNonNullElse(e.getCause(), e));
        } finally {
            sending.cancel(true);
        }
    }

    private static RefusedException snapshotFailure(String name, Throwable cause) {
        boolean hasStopped =
                cause instanceof InterruptedException
                        || cause instanceof RejectedExecutionException;
        return RefusedException.withUnknownStatus(
                "cannot send the snapshot of keyspace %s: %s"
                        .formatted(
                                name, hasStopped ? "the replica has stopped" : cause.getMessage()));
    }

    /** Passes a diagnostic call, such as {@code du}, to this member's replica of a keyspace. */
    private void forward(KeyspaceCalls.ForwardRequest forwarded, UnaryCall call)
            throws RefusedException {
        String name = Objects.requireNonNullElse(forwarded.keyspace(), "");
        String action = Objects.requireNonNullElse(forwarded.action(), "");
        for (var extensionCall :
                KeyspaceLookup.replica(parts.local(), name).extensionCalls().entrySet()) {
            if (action.equals(extensionCall.getKey().getBareMethodName())) {
                extensionCall
                        .getValue()
                        .start(
                                StringValue.of(Objects.requireNonNullElse(forwarded.request(), "")),
                                call);
                return;
            }
        }
        throw RefusedException.withUnknownStatus(
                "keyspace " + name + " does not serve the call " + SafeText.of(action));
    }

    /** Returns the cluster IDs that have files on this member, but are not in the catalog. */
    private List<String> idsWithStrayFiles() throws IOException {
        if (!disk.exists(dataDir.resolve(KeyspaceAdmin.KEYSPACES_FOLDER))) {
            return List.of();
        }
        // The files are listed before the catalog is read, because a new keyspace has its files
        // before it is in the catalog.
        Set<Long> stored = parts.replicas().get().storedClusterIds();
        Catalog catalog = parts.local().catalog();
        return stored.stream()
                .filter(id -> catalog.byClusterId(id) == null)
                .map(MemberIds::text)
                .sorted()
                .toList();
    }

    @Override
    public void close() {
        transfers.close();
    }
}
