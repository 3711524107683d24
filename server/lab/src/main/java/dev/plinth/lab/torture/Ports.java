package dev.plinth.lab.torture;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Locale;
import java.util.random.RandomGenerator;

/**
 * Ports on loopback that only the members use. They are below the range from which the kernel picks
 * ports for connections, so no connection can grab a member's port while the member is down.
 */
final class Ports {
    private static final int FIRST = 20_001;
    private static final int END = 32_000;
    private static final int TRIES_MAX = 1_000;

    private Ports() {}

    /**
     * Finds free ports in a row and returns the first one.
     *
     * @throws IOException if it finds none
     */
    static int free(int count, RandomGenerator random) throws IOException {
        for (int i = 0; i < TRIES_MAX; i++) {
            int first = random.nextInt(FIRST, END - count);
            if (areFree(first, first + count)) {
                return first;
            }
        }
        throw new IOException(
                String.format(
                        Locale.ROOT,
                        "no %d free ports in a row between %d and %d",
                        count,
                        FIRST,
                        END));
    }

    private static boolean areFree(int begin, int end) {
        for (int port = begin; port < end; port++) {
            try (ServerSocket socket = new ServerSocket()) {
                socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 1);
            } catch (IOException _) {
                return false;
            }
        }
        return true;
    }
}
