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
            Content.ZEROED_DIRECT,
            /* durable= */ true),
    DIRECT_FDATASYNC(
            "direct-fdatasync",
            "zeroed file, O_DIRECT, pwrite + fdatasync",
            "Plinth without RWF_DSYNC",
            Content.ZEROED_DIRECT,
            /* durable= */ true),
    BUFFERED_DSYNC(
            "buffered-dsync",
            "zeroed file, page cache, pwritev2(RWF_DSYNC)",
            "Plinth without O_DIRECT",
            Content.ZEROED_BUFFERED,
            /* durable= */ true),
    BUFFERED_FDATASYNC(
            "buffered-fdatasync",
            "zeroed file, page cache, pwrite + fdatasync",
            "Plinth's last resort",
            Content.ZEROED_BUFFERED,
            /* durable= */ true),
    FALLOCATE(
            "fallocate",
            "fallocated file, page cache, pwrite + fdatasync",
            "etcd",
            Content.FALLOCATED,
            /* durable= */ true),
    APPEND(
            "append",
            "growing file, page cache, pwrite + fdatasync",
            "what the usual fio recipe measures",
            Content.GROWING,
            /* durable= */ true),
    NATIVE_LOOP(
            "native-loop",
            "like direct-dsync, in a loop of machine code",
            "minimum without Java",
            Content.ZEROED_DIRECT,
            /* durable= */ true),
    NO_SYNC(
            "no-sync",
            "zeroed file, O_DIRECT, no sync",
            "not durable: minimum for the device",
            Content.ZEROED_DIRECT,
            /* durable= */ false);

    /** The state of the file before a write, and for zeroed files how they are opened. */
    enum Content {
        ZEROED_DIRECT,
        ZEROED_BUFFERED,
        FALLOCATED,
        GROWING
    }

    private final String label;
    private final String method;
    private final String role;
    private final Content content;
    private final boolean durable;

    WritePath(String label, String method, String role, Content content, boolean durable) {
        this.label = label;
        this.method = method;
        this.role = role;
        this.content = content;
        this.durable = durable;
    }

    /** The stable name in options and JSON. */
    public String label() {
        return label;
    }

    /** The kind of file and the system calls. */
    public String method() {
        return method;
    }

    /** Who writes in this way, or why the method is measured. */
    public String role() {
        return role;
    }

    /** Whether the data survives a power cut. */
    public boolean isDurable() {
        return durable;
    }

    Content content() {
        return content;
    }

    boolean isDirect() {
        return content == Content.ZEROED_DIRECT;
    }
}
