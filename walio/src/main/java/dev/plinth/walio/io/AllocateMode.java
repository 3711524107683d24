package dev.plinth.walio.io;

/** The modes of {@code fallocate(2)} that Plinth uses. */
public enum AllocateMode {
    /** Reserve blocks, and grow the file if the range ends after its end. */
    EXTEND(0),
    /** Reserve blocks without changing the file's size. */
    KEEP_SIZE(0x01),
    /**
     * Make the range read as zeros, using unwritten extents if the file system has them. Grows the
     * file.
     */
    ZERO_RANGE(0x10),
    /** Like {@link #ZERO_RANGE}, but without changing the file's size. */
    ZERO_RANGE_KEEP_SIZE(0x11),
    /** Free the blocks. The range reads as zeros, and the file's size stays the same. */
    PUNCH_HOLE(0x03);

    /** The combination of Linux's {@code FALLOC_FL_} flags. */
    final int bits;

    AllocateMode(int bits) {
        this.bits = bits;
    }
}
