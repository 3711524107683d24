package dev.plinth.nativebench.measure;

/**
 * A load under which the disk benchmark measures all write methods.
 *
 * @param sizeBytes bytes per write, a multiple of 512
 * @param depth number of concurrent writers to the same file, each waiting for its own write
 * @param interference what a second writer does
 */
public record DiskLoad(int sizeBytes, int depth, Interference interference) {
    /** The largest size. Log writes are usually smaller. */
    public static final int SIZE_MAX = 1 << 20;

    public static final int DEPTH_MAX = 256;

    public DiskLoad {
        if (sizeBytes < 512 || sizeBytes > SIZE_MAX || sizeBytes % 512 != 0) {
            throw new IllegalArgumentException(
                    "size " + sizeBytes + " is not a multiple of 512 up to " + SIZE_MAX);
        }
        if (depth < 1 || depth > DEPTH_MAX) {
            throw new IllegalArgumentException("depth " + depth + " is not 1.." + DEPTH_MAX);
        }
    }

    /**
     * Whether this is the load by which the benchmark rates the disk: commits of 4 KiB by one
     * undisturbed writer.
     */
    public boolean isBase() {
        return sizeBytes == 4096 && depth == 1 && interference == Interference.NONE;
    }

    public String title() {
        String size = sizeBytes % 1024 == 0 ? sizeBytes / 1024 + " KiB" : sizeBytes + " B";
        String writers = depth == 1 ? "1 writer" : depth + " writers";
        return size
                + ", "
                + writers
                + (interference == Interference.NONE
                        ? ""
                        : ", second writer: " + interference.label());
    }
}
