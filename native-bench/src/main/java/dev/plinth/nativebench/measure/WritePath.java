package dev.plinth.nativebench.measure;

/**
 * The ways of writing to a log that {@code plinth disk bench} compares. The reports call them
 * methods or paths.
 */
public enum WritePath {
    DIRECT_DSYNC(
            "direct-dsync",
            "zeroed file, O_DIRECT, pwritev2(RWF_DSYNC)",
            "Plinth",
            FileKind.ZEROED_DIRECT,
            /* durable= */ true),
    DIRECT_FDATASYNC(
            "direct-fdatasync",
            "zeroed file, O_DIRECT, pwrite + fdatasync",
            "Plinth without RWF_DSYNC",
            FileKind.ZEROED_DIRECT,
            /* durable= */ true),
    BUFFERED_DSYNC(
            "buffered-dsync",
            "zeroed file, page cache, pwritev2(RWF_DSYNC)",
            "Plinth without O_DIRECT",
            FileKind.ZEROED_BUFFERED,
            /* durable= */ true),
    BUFFERED_FDATASYNC(
            "buffered-fdatasync",
            "zeroed file, page cache, pwrite + fdatasync",
            "Plinth's last resort",
            FileKind.ZEROED_BUFFERED,
            /* durable= */ true),
    FALLOCATE(
            "fallocate",
            "fallocated file, page cache, pwrite + fdatasync",
            "etcd",
            FileKind.FALLOCATED,
            /* durable= */ true),
    APPEND(
            "append",
            "growing file, page cache, pwrite + fdatasync",
            "what the usual fio recipe measures",
            FileKind.GROWING,
            /* durable= */ true),
    NATIVE_LOOP(
            "native-loop",
            "like direct-dsync, in a loop of machine code",
            "minimum without Java",
            FileKind.ZEROED_DIRECT,
            /* durable= */ true),
    NO_SYNC(
            "no-sync",
            "zeroed file, O_DIRECT, no sync",
            "not durable: minimum for the device",
            FileKind.ZEROED_DIRECT,
            /* durable= */ false);

    /** The state of the file before a write, and for zeroed files how they are opened. */
    enum FileKind {
        ZEROED_DIRECT,
        ZEROED_BUFFERED,
        FALLOCATED,
        GROWING
    }

    private final String label;
    private final String description;
    private final String role;
    private final FileKind fileKind;
    private final boolean durable;

    WritePath(String label, String description, String role, FileKind fileKind, boolean durable) {
        this.label = label;
        this.description = description;
        this.role = role;
        this.fileKind = fileKind;
        this.durable = durable;
    }

    /** The stable name in options and JSON. */
    public String label() {
        return label;
    }

    /** The kind of file and the system calls. */
    public String description() {
        return description;
    }

    /** Who writes in this way, or why the method is measured. */
    public String role() {
        return role;
    }

    /** Whether the data survives a power cut. */
    public boolean isDurable() {
        return durable;
    }

    FileKind fileKind() {
        return fileKind;
    }

    boolean isDirect() {
        return fileKind == FileKind.ZEROED_DIRECT;
    }
}
