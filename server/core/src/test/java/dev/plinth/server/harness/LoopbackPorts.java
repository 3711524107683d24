package dev.plinth.server.harness;

import dev.plinth.server.sockets.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * {@link FreePorts} that stay reserved until the test's JVM exits, so that nobody has to close
 * them.
 */
public final class LoopbackPorts {
    private static final Queue<FreePorts> reserved = new ConcurrentLinkedQueue<>();

    private LoopbackPorts() {}

    /** Returns a free port. */
    public static int free() {
        return free(1);
    }

    /** Returns the first of {@code count} adjacent free ports. */
    public static int free(int count) {
        try {
            FreePorts ports = FreePorts.reserve(count);
            reserved.add(ports);
            return ports.get(0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
