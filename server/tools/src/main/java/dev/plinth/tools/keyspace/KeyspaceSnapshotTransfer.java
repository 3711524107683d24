package dev.plinth.tools.keyspace;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.admin.ChunkJson;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.SnapshotDigest;
import dev.plinth.keyspaces.admin.Transfer;
import dev.plinth.keyspaces.admin.Transfer.Action;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.MemberRequests;
import dev.plinth.tools.text.WorkProgress;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;

/**
 * Uploads a snapshot of a keyspace to a member, or downloads one, in pieces. Closing it cancels an
 * unfinished transfer.
 */
final class KeyspaceSnapshotTransfer implements AutoCloseable {
    /** Extra time for each piece, so that one slow call does not fail a transfer of gigabytes. */
    private static final long EXTRA_MILLIS_PER_PIECE = 45_000;

    private final Invocation invocation;
    private final MemberConnections connections;
    private final String endpoint;
    private String transferId = "";

    /** Whether the member still has an open transfer that {@link #close} must cancel. */
    private boolean needsCancel;

    KeyspaceSnapshotTransfer(
            Invocation invocation, MemberConnections connections, String endpoint) {
        this.invocation = invocation;
        this.connections = connections;
        this.endpoint = endpoint;
    }

    /**
     * Uploads a snapshot file, whose checksum the member verifies. Returns the ID of the upload.
     */
    String upload(Path file, long bytes) throws CallFailure, IOException {
        try (InputStream in = Files.newInputStream(file);
                WorkProgress progress = WorkProgress.ofBytes(invocation.console(), "upload")) {
            int pieceBytes = begin(Action.UPLOAD, bytes).pieceBytes();
            for (long sent = 0; sent < bytes; ) {
                byte[] piece = in.readNBytes((int) Math.min(pieceBytes, bytes - sent));
                if (piece.length == 0) {
                    throw new IOException(file + " has become shorter during the upload");
                }
                var _ = callTransfer(Action.WRITE_PIECE, sent, ChunkJson.base64Of(piece));
                sent += piece.length;
                progress.update(sent, bytes);
            }
        }
        // The create or restore request that uses this upload also removes it from the member.
        needsCancel = false;
        return transferId;
    }

    /** Downloads a snapshot and verifies its checksum. Returns its size in bytes. */
    long download(OutputStream out) throws CallFailure, IOException {
        try (StreamedSnapshot snapshot = new StreamedSnapshot(out, invocation.console())) {
            // Like "snapshot save", this has no time limit unless the user sets one, because the
            // default is too short for a large database.
            boolean hasTimeLimit = invocation.flags().isSet("command-timeout");
            connections.client(endpoint).stream(
                    KeyspaceCalls.SNAPSHOT,
                    InsightCalls.encode(
                            new KeyspaceCalls.SnapshotRequest(invocation.keyspaceName())),
                    hasTimeLimit ? MemberRequests.deadline(invocation.flags(), 0) : null,
                    snapshot);
            return snapshot.verifiedSizeBytes();
        } catch (CallFailure e) {
            if (e.status().getCode() != Status.Code.UNIMPLEMENTED) {
                throw withClearerMessage(e);
            }
        }
        return downloadPieces(out);
    }

    /**
     * Downloads a snapshot with one call for each piece. Members of release 0.4.0 have only this
     * slower way.
     */
    private long downloadPieces(OutputStream out) throws CallFailure, IOException {
        long bytes = begin(Action.DOWNLOAD, /* bytes= */ 0).totalBytes();
        SnapshotDigest digest = new SnapshotDigest(bytes);
        try (WorkProgress progress = WorkProgress.ofBytes(invocation.console(), "snapshot")) {
            while (digest.missingBytes() > 0) {
                byte[] piece =
                        Base64.getDecoder()
                                .decode(
                                        callTransfer(
                                                        Action.READ_PIECE,
                                                        digest.seenBytes(),
                                                        ByteString.EMPTY)
                                                .data());
                if (piece.length == 0 || piece.length > digest.missingBytes()) {
                    throw new IOException(
                            "the member has sent a piece of " + piece.length + " bytes");
                }
                digest.add(piece);
                out.write(piece);
                progress.update(digest.seenBytes(), bytes);
            }
        }
        needsCancel = false;
        if (!digest.matches()) {
            throw new IOException("the snapshot has arrived damaged: its SHA-256 differs");
        }
        return bytes;
    }

    private Transfer.Progress begin(Action action, long bytes) throws CallFailure {
        Transfer.Progress response = callTransfer(action, bytes, ByteString.EMPTY);
        transferId = response.id();
        needsCancel = true;
        return response;
    }

    /**
     * Makes one call of the transfer.
     *
     * @param sizeOrOffset the size of the file at the start of an upload, or the offset of a piece
     * @param base64 the piece to upload, which is pasted into the empty field {@code data} of the
     *     JSON request
     */
    private Transfer.Progress callTransfer(Action action, long sizeOrOffset, ByteString base64)
            throws CallFailure {
        try {
            return connections.call(
                    endpoint,
                    KeyspaceCalls.TRANSFER,
                    ChunkJson.encodeWithData(
                            new Transfer(
                                    action,
                                    invocation.keyspaceName(),
                                    transferId,
                                    sizeOrOffset,
                                    /* data= */ ""),
                            base64),
                    Transfer.Progress.class,
                    MemberRequests.deadline(
                            invocation.flags(),
                            action == Action.CANCEL ? 0 : EXTRA_MILLIS_PER_PIECE));
        } catch (CallFailure e) {
            // UNKNOWN means that the member has refused the call, and so has ended the transfer.
            needsCancel &= e.status().getCode() != Status.Code.UNKNOWN;
            throw withClearerMessage(e);
        }
    }

    private CallFailure withClearerMessage(CallFailure failure) {
        String reason = failure.status().getDescription();
        if (failure.status().getCode() == Status.Code.UNAVAILABLE) {
            return CallFailure.local(
                    "lost %s during the transfer (%s); nothing was changed, so repeat the command"
                            .formatted(endpoint, reason));
        }
        return failure.status().getCode() == Status.Code.UNKNOWN && reason != null
                ? CallFailure.local(reason)
                : failure;
    }

    @Override
    public void close() {
        if (needsCancel) {
            try {
                var _ = callTransfer(Action.CANCEL, /* sizeOrOffset= */ 0, ByteString.EMPTY);
            } catch (CallFailure _) {
                // The member ends an idle transfer by itself.
            }
        }
    }
}
