package dev.plinth.server.sockets;

import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Adjacent TCP ports on loopback, reserved for servers that have yet to start or will restart. No
 * other user of this class gets them, in any process, until this object is closed. Keep a reference
 * to it: if it is garbage-collected, the reservation ends too.
 *
 * <p>A port is reserved by binding the UDP port of the same number. That leaves the TCP port free
 * for the server, and the kernel cleans up after a process that was killed. The ports lie below the
 * ephemeral range, so no outgoing connection takes one while its server is down.
 */
public final class FreePorts implements AutoCloseable {
    private static final int PORT_RANGE_START = 10_000;
    private static final int PORT_RANGE_END = 32_768;
    private static final int ATTEMPTS = 1_000;

    private final int first;
    private final List<DatagramSocket> claims = new ArrayList<>();

    private FreePorts(int first) {
        this.first = first;
    }

    /**
     * Reserves {@code count} adjacent ports.
     *
     * @throws IOException if there are not that many
     */
    public static FreePorts reserve(int count) throws IOException {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            FreePorts ports =
                    tryReserve(
                            ThreadLocalRandom.current()
                                    .nextInt(PORT_RANGE_START, PORT_RANGE_END - count),
                            count);
            if (ports != null) {
                return ports;
            }
        }
        throw new IOException(
                "no "
                        + count
                        + " adjacent ports are free between "
                        + PORT_RANGE_START
                        + " and "
                        + PORT_RANGE_END);
    }

    /** Returns null if one of these ports is reserved or in use. */
    static @Nullable FreePorts tryReserve(int first, int count) throws IOException {
        FreePorts ports = new FreePorts(first);
        try {
            for (int port = first; port < first + count; port++) {
                var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
                ports.claims.add(new DatagramSocket(address));
                // Test that the TCP port is free too, with a socket that binds but never listens. A
                // child process that starts right now holds a copy of that socket for a moment, and
                // a listening copy would lock the server out.
                try (Socket probe = new Socket()) {
                    probe.setReuseAddress(true);
                    probe.bind(address);
                }
            }
            return ports;
        } catch (IOException e) {
            ports.close();
            if (e instanceof BindException) {
                return null;
            }
            throw e;
        }
    }

    /** The port at this index, from 0. */
    public int get(int index) {
        return first + Objects.checkIndex(index, claims.size());
    }

    @Override
    public void close() {
        claims.forEach(DatagramSocket::close);
    }
}
