package dev.plinth.walio;

/**
 * The ways in which the write-ahead log can make a batch durable, each a combination of system
 * calls. Each writes whole blocks into zero-filled space.
 */
public enum WritePath {
    /**
     * O_DIRECT with one pwritev2(RWF_DSYNC). On devices that support FUA (forced unit access, a
     * write that bypasses the device's cache), this is a single command.
     */
    DIRECT_DSYNC("direct+dsync", /* direct= */ true, /* dsync= */ true),
    /** O_DIRECT, pwrite, then fdatasync. */
    DIRECT_FDATASYNC("direct+fdatasync", /* direct= */ true, /* dsync= */ false),
    /** Through the page cache, one pwritev2(RWF_DSYNC). */
    BUFFERED_DSYNC("buffered+dsync", /* direct= */ false, /* dsync= */ true),
    /** Through the page cache, pwrite, then fdatasync. Works everywhere. */
    BUFFERED_FDATASYNC("buffered+fdatasync", /* direct= */ false, /* dsync= */ false);

    private final String label;
    private final boolean direct;
    private final boolean dsync;

    WritePath(String label, boolean direct, boolean dsync) {
        this.label = label;
        this.direct = direct;
        this.dsync = dsync;
    }

    /** The name used on command lines and in metrics. */
    public String label() {
        return label;
    }

    /**
     * Finds the path with this label.
     *
     * @throws IllegalArgumentException if there is none
     */
    public static WritePath of(String label) {
        for (WritePath path : values()) {
            if (path.label.equals(label)) {
                return path;
            }
        }
        throw new IllegalArgumentException("no write path " + label);
    }

    boolean isDirect() {
        return direct;
    }

    boolean isDsync() {
        return dsync;
    }

    /** This path's way of syncing, but through the page cache. */
    WritePath buffered() {
        return dsync ? BUFFERED_DSYNC : BUFFERED_FDATASYNC;
    }

    /** This path's way of writing, but with a separate sync. */
    WritePath withoutDsync() {
        return direct ? DIRECT_FDATASYNC : BUFFERED_FDATASYNC;
    }
}
