package dev.plinth.walio.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Decides how much of a file may be mapped in advance, given the limit on this process's address
 * space. {@code ulimit -v} and systemd's LimitAS set that limit.
 */
public final class AddressSpace {
    private static final String LIMIT_LABEL = "Max address space";

    /** The address space that the launcher sets aside for the JVM itself, without its heap. */
    private static final long JVM_BYTES = 768L << 20;

    /** The limit; {@link Long#MAX_VALUE} if there is none, or if it cannot be read. */
    private static final long LIMIT_BYTES = readSoftLimitBytes();

    private AddressSpace() {}

    /**
     * Returns how many of the wanted bytes may be mapped in advance, as room for a file to grow.
     * Under a limit, that is at most half of the address space that the JVM itself leaves, because
     * the heap and the key index need the other half.
     */
    public static long affordableBytes(long wanted) {
        return Math.min(wanted, Math.max(0, LIMIT_BYTES - JVM_BYTES) / 2);
    }

    /**
     * Returns advice to append to the error message of a failed mapping; empty if there is no
     * limit.
     */
    static String advice() {
        return LIMIT_BYTES == Long.MAX_VALUE
                ? ""
                : "; raise the limit on the address space (ulimit -v, LimitAS), which is "
                        + (LIMIT_BYTES >> 20)
                        + " MiB";
    }

    private static long readSoftLimitBytes() {
        try {
            String all = Files.readString(Path.of("/proc/self/limits"), StandardCharsets.US_ASCII);
            String rest =
                    all.substring(all.indexOf(LIMIT_LABEL) + LIMIT_LABEL.length()).stripLeading();
            String soft = rest.substring(0, rest.indexOf(' '));
            return soft.equals("unlimited") ? Long.MAX_VALUE : Long.parseLong(soft);
        } catch (IOException | NumberFormatException | IndexOutOfBoundsException _) {
            return Long.MAX_VALUE;
        }
    }
}
