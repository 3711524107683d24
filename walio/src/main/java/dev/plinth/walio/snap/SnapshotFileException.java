package dev.plinth.walio.snap;

import java.io.IOException;
import java.nio.file.Path;

/** An unusable snapshot file. The message starts with etcd's text. */
public final class SnapshotFileException extends IOException {
    private static final long serialVersionUID = 1L;

    /** The kind of problem. */
    public enum Kind {
        /** The file is empty, or has no data or no crc. */
        EMPTY("snap: empty snapshot"),
        /** The data does not match the crc. */
        CRC_MISMATCH("snap: crc mismatch"),
        /** The content is not the expected protobuf message. */
        MALFORMED("proto: cannot parse invalid wire-format data"),
        /** There is no received database for the requested index. */
        MISSING("snap: snapshot file doesn't exist");

        private final String text;

        Kind(String text) {
            this.text = text;
        }
    }

    private final Kind kind;
    private final String file;

    SnapshotFileException(Kind kind, Path file, String detail) {
        super(kind.text + (detail.isEmpty() ? "" : ": " + detail) + ": in file '" + file + "'");
        this.kind = kind;
        this.file = file.toString();
    }

    /** The kind of problem. */
    public Kind kind() {
        return kind;
    }

    /** The affected file. */
    public String file() {
        return file;
    }
}
