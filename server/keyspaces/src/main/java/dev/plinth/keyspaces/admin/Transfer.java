package dev.plinth.keyspaces.admin;

import java.util.Objects;

/**
 * A request for one step of the upload or download of a snapshot file. Such a file ends with the
 * SHA-256 of all bytes before it. All steps go to the same member, one after the other.
 *
 * @param keyspace for {@code DOWNLOAD}, the name of the keyspace
 * @param id the ID of the transfer, which its first step has returned
 * @param bytes for {@code UPLOAD}, the size of the file; for a piece, its offset
 * @param data the piece to write, in Base64
 */
public record Transfer(Action action, String keyspace, String id, long bytes, String data) {
    /** The kind of step. {@code UPLOAD} and {@code DOWNLOAD} begin a transfer. */
    public enum Action {
        UPLOAD,
        DOWNLOAD,
        WRITE_PIECE,
        READ_PIECE,
        CANCEL
    }

    /**
     * The response to a step.
     *
     * @param pieceBytes the largest size that a piece may have
     * @param data the piece that was read, in Base64
     */
    public record Progress(String id, long totalBytes, int pieceBytes, String data) {}

    public Transfer {
        Objects.requireNonNull(action, "the action is missing or unknown");
        keyspace = Objects.requireNonNullElse(keyspace, "");
        id = Objects.requireNonNullElse(id, "");
        data = Objects.requireNonNullElse(data, "");
    }
}
