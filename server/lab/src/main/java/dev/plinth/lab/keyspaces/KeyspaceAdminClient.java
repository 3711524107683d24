package dev.plinth.lab.keyspaces;

import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.keyspaces.admin.ChangeRequest;
import dev.plinth.keyspaces.admin.ChunkJson;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.admin.Transfer;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.server.clients.api.InsightCalls;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Creates, saves, restores and deletes keyspaces through one member, as a human operator would, for
 * benchmarks and for {@code plinth train}. It makes the calls of {@code plinth ctl keyspace}
 * itself, because starting that program would take CPU time from the members.
 */
final class KeyspaceAdminClient implements AutoCloseable {
    /**
     * The quota of each keyspace. A benchmark's flood of puts, during which nothing compacts, would
     * fill the default quota within seconds.
     */
    private static final long QUOTA_BYTES = 32L << 30;

    private static final long TIMEOUT_MINUTES = 2;

    private final String endpoint;
    private final ManagedChannel channel;

    /** A snapshot file in memory, as the pieces of its transfer. */
    record Snapshot(long sizeBytes, List<Piece> pieces) {}

    record Piece(long offset, ByteString base64) {}

    KeyspaceAdminClient(String endpoint) {
        this.endpoint = endpoint;
        this.channel = NettyChannelBuilder.forTarget(endpoint).usePlaintext().build();
    }

    void create(String keyspace, int port) throws IOException {
        Address address =
                new Address(port, /* serverNames= */ List.of(), /* clientNames= */ List.of());
        ChangeRequest.Settings settings =
                new ChangeRequest.Settings(/* before= */ Address.NONE, address, QUOTA_BYTES);
        change(ChangeRequest.Action.CREATE, keyspace, settings, /* content= */ null);
    }

    /** Deletes a keyspace with its files. */
    void delete(String keyspace) throws IOException {
        change(ChangeRequest.Action.DELETE, keyspace, /* settings= */ null, /* content= */ null);
    }

    Snapshot save(String keyspace) throws IOException {
        Transfer.Progress download =
                transferStep(
                        Transfer.Action.DOWNLOAD,
                        keyspace,
                        /* id= */ "",
                        /* sizeOrOffset= */ 0,
                        ByteString.EMPTY);
        List<Piece> pieces = new ArrayList<>();
        for (long offset = 0; offset < download.totalBytes(); ) {
            String data =
                    transferStep(
                                    Transfer.Action.READ_PIECE,
                                    keyspace,
                                    download.id(),
                                    offset,
                                    ByteString.EMPTY)
                            .data();
            pieces.add(new Piece(offset, ByteString.copyFromUtf8(data)));
            offset += Base64.getDecoder().decode(data).length;
        }
        return new Snapshot(download.totalBytes(), pieces);
    }

    /**
     * Restores a keyspace from a snapshot. It does not bump the revision, which only clients with a
     * cache would need.
     */
    void restore(String keyspace, Snapshot snapshot) throws IOException {
        String id =
                transferStep(
                                Transfer.Action.UPLOAD,
                                keyspace,
                                /* id= */ "",
                                snapshot.sizeBytes(),
                                ByteString.EMPTY)
                        .id();
        for (Piece piece : snapshot.pieces()) {
            var _ =
                    transferStep(
                            Transfer.Action.WRITE_PIECE,
                            keyspace,
                            id,
                            piece.offset(),
                            piece.base64());
        }
        // A member refuses a restore to a revision that the keyspace has already reached. Declare
        // the largest possible revision to pass that check.
        ChangeRequest.Content content =
                new ChangeRequest.Content(id, snapshot.sizeBytes(), /* revision= */ Long.MAX_VALUE);
        change(ChangeRequest.Action.RESTORE, keyspace, /* settings= */ null, content);
    }

    /** How many keyspaces this member leads. The request wakes no quiescent keyspace. */
    long leadershipCount() throws IOException {
        var request = new MemberReport.Request(/* keyspace= */ "", MemberReport.Detail.REPLICAS);
        return call(KeyspaceCalls.REPORT, request, MemberReport.class).replicas().stream()
                .filter(replica -> replica.role() == ReplicaReport.Role.LEADER)
                .count();
    }

    long mainTerm() throws IOException {
        try {
            return MaintenanceGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(TIMEOUT_MINUTES, TimeUnit.MINUTES)
                    .status(StatusRequest.getDefaultInstance())
                    .getRaftTerm();
        } catch (StatusRuntimeException e) {
            throw new IOException("the status of " + endpoint + ": " + e.getMessage(), e);
        }
    }

    private void change(
            ChangeRequest.Action action,
            String keyspace,
            ChangeRequest.@Nullable Settings settings,
            ChangeRequest.@Nullable Content content)
            throws IOException {
        ChangeRequest change =
                new ChangeRequest(
                        action,
                        keyspace,
                        /* id= */ "",
                        settings,
                        /* keepMillis= */ 0,
                        content,
                        /* ownServerNames= */ List.of(""),
                        /* force= */ false);
        var _ = call(KeyspaceCalls.CHANGE, change, Outcome.class);
    }

    /**
     * Makes one step of the upload or download of a snapshot.
     *
     * @param id the ID of the transfer; empty in its first step
     * @param sizeOrOffset for {@code UPLOAD}, the size of the file; for a piece, its offset
     * @param base64 the piece to write; empty in other steps
     */
    private Transfer.Progress transferStep(
            Transfer.Action action,
            String keyspace,
            String id,
            long sizeOrOffset,
            ByteString base64)
            throws IOException {
        StringValue step =
                ChunkJson.encodeWithData(
                        new Transfer(action, keyspace, id, sizeOrOffset, /* data= */ ""), base64);
        return call(KeyspaceCalls.TRANSFER, step, Transfer.Progress.class);
    }

    private <T> T call(
            MethodDescriptor<StringValue, StringValue> method, Object request, Class<T> type)
            throws IOException {
        CallOptions options =
                CallOptions.DEFAULT
                        .withWaitForReady()
                        .withDeadlineAfter(TIMEOUT_MINUTES, TimeUnit.MINUTES);
        try {
            StringValue document = InsightCalls.encode(request);
            return InsightCalls.decode(
                    ClientCalls.blockingUnaryCall(channel, method, options, document), type);
        } catch (StatusRuntimeException e) {
            throw new IOException(
                    e.getStatus().getCode() == Status.Code.UNIMPLEMENTED
                            ? "the last --peer has no keyspaces; it must be Plinth"
                            : method.getFullMethodName()
                                    + " at "
                                    + endpoint
                                    + ": "
                                    + e.getMessage(),
                    e);
        }
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }
}
