package dev.plinth.walio;

import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Reports an unusable write-ahead log: what is wrong, in which file and at which offset. The
 * message starts with etcd's text for the same problem, so that operators recognise it.
 */
public final class WalException extends IOException {
    private static final long serialVersionUID = 1L;

    /** The kind of problem. */
    public enum Kind {
        /** There is no log, or it does not reach back to the requested snapshot. */
        FILE_NOT_FOUND("wal: file not found"),
        /** The directory already contains a log. */
        ALREADY_EXISTS("file already exists"),
        /** The sequence numbers in the segments' names do not increase by one. */
        SEQUENCE("wal: file sequence numbers do not increase continuously"),
        /** Another process has locked the log. */
        LOCKED("fileutil: file already locked"),
        /** The stored crc differs from the computed one. */
        CRC_MISMATCH("walpb: crc mismatch"),
        /**
         * A record is cut off or was never completed. In the last segment, this is what a crash
         * during a write leaves.
         */
        UNEXPECTED_END("unexpected EOF"),
        /** A record, or the message inside it, is not valid protobuf. */
        MALFORMED("proto: cannot parse invalid wire-format data"),
        /** The record type is unknown. */
        RECORD_TYPE("unexpected block type"),
        /** Two metadata records differ. */
        METADATA_CONFLICT("wal: conflicting metadata found"),
        /** The segments contain no metadata record. */
        METADATA_MISSING("wal: no metadata record"),
        /** A snapshot record has the requested index but another term. */
        SNAPSHOT_MISMATCH("wal: snapshot mismatch"),
        /** The log has no record of the requested snapshot. */
        SNAPSHOT_NOT_FOUND("wal: snapshot not found"),
        /** A snapshot record has a term that the log has not reached. */
        SNAPSHOT_TERM("wal: snapshot of a term above the last state's"),
        /** The last hard state commits entries that the log does not contain. */
        COMMIT_OUT_OF_RANGE("wal: committed entries are missing"),
        /** Entries are missing in the middle. */
        INDEX_GAP("wal: slice bounds out of range"),
        /** Records follow the apparent end of the log. etcd silently drops them. */
        DATA_BEHIND_END("wal: data behind the end of the log"),
        /**
         * The log ends before the database's last applied entry. etcd starts anyway and loses
         * writes.
         */
        ENDS_EARLY("wal: the log ends before the database's consistent index");

        private final String text;

        Kind(String text) {
            this.text = text;
        }

        /** etcd's text, or our own if etcd has none. */
        public String text() {
            return text;
        }
    }

    private final Kind kind;
    private final @Nullable String file;
    private final long offset;

    private WalException(Kind kind, @Nullable Path file, long offset, String message) {
        super(message);
        this.kind = kind;
        this.file = file == null ? null : file.toString();
        this.offset = offset;
    }

    /** Creates an exception about a file. */
    static WalException in(Kind kind, Path file, String message) {
        return new WalException(kind, file, /* offset= */ -1, message);
    }

    /**
     * Creates an exception about an offset in a file.
     *
     * @param detail appended to the kind's text: the found and expected values
     */
    static WalException at(Kind kind, Path file, long offset, String detail) {
        String message =
                kind.text
                        + (detail.isEmpty() ? "" : ": " + detail)
                        + ": in file '"
                        + file.getFileName()
                        + "' at position: "
                        + offset;
        return new WalException(kind, file, offset, message);
    }

    /** The kind of problem. */
    public Kind kind() {
        return kind;
    }

    /** The affected file; null if the problem concerns the whole log. */
    public @Nullable String file() {
        return file;
    }

    /** File offset of the affected record; -1 if there is none. */
    public long offset() {
        return offset;
    }
}
