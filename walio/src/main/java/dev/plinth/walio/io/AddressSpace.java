package dev.plinth.walio.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** The limit on this process's address space, which {@code ulimit -v} and LimitAS set. */
public final class AddressSpace {
    private static final String NAME = "Max address space";

    /** What the launcher leaves to the JVM besides its heap. */
    private static final long JVM_BYTES = 768L << 20;

    private static final long LIMIT_BYTES = read();

    private AddressSpace() {}

    /**
     * How many bytes a file should map in advance, before it needs them. Under a limit, that is at
     * most half of what the JVM leaves, because the heap and the key index need the rest.
     */
    public static long affordableBytes(long wanted) {
        return Math.min(wanted, Math.max(0, LIMIT_BYTES - JVM_BYTES) / 2);
    }

    /** The end of the message for a mapping that has failed; empty if there is no limit. */
    static String advice() {
        return LIMIT_BYTES == Long.MAX_VALUE
                ? ""
                : "; raise the limit on the address space (ulimit -v, LimitAS), which is "
                        + (LIMIT_BYTES >> 20)
                        + " MiB";
    }

    private static long read() {
        try {
            String all = Files.readString(Path.of("/proc/self/limits"), StandardCharsets.US_ASCII);
            String rest = all.substring(all.indexOf(NAME) + NAME.length()).stripLeading();
            String soft = rest.substring(0, rest.indexOf(' '));
            return soft.equals("unlimited") ? Long.MAX_VALUE : Long.parseLong(soft);
        } catch (IOException | NumberFormatException | IndexOutOfBoundsException _) {
            return Long.MAX_VALUE;
        }
    }
}
