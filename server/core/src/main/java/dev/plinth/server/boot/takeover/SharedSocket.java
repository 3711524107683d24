package dev.plinth.server.boot.takeover;

import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.config.ListenUrl;
import io.netty.channel.unix.FileDescriptor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A listening socket that a take-over passes from the old process to the new one.
 *
 * @param isOfKeyspace whether it is the port of a keyspace, and not a port from the member's flags
 * @param descriptor the file descriptor; {@link #NO_DESCRIPTOR} if it has not arrived from the old
 *     process yet, or if the member does not use the epoll transport
 */
record SharedSocket(Address address, boolean isOfKeyspace, int descriptor) {
    static final int NO_DESCRIPTOR = -1;

    /**
     * What a socket was bound to.
     *
     * @param host an IP address, or the absolute path of a Unix socket
     * @param port -1 for a Unix socket
     */
    record Address(String host, int port) {
        static Address of(ListenUrl url) throws IOException {
            return new Address(
                    url.isUnix()
                            ? Path.of(url.host()).toAbsolutePath().toString()
                            : ListenAddresses.address(url).getAddress().getHostAddress(),
                    url.port());
        }

        /** Whether clients can still connect. They cannot if the file of a Unix socket is gone. */
        boolean isReachable() {
            return port >= 0 || Files.exists(Path.of(host));
        }
    }

    SharedSocket withDescriptor(int newDescriptor) {
        return new SharedSocket(address, isOfKeyspace, newDescriptor);
    }

    /** Closes this process's descriptor. */
    void close() {
        try {
            if (descriptor != NO_DESCRIPTOR) {
                new FileDescriptor(descriptor).close();
            }
        } catch (IOException _) {
            // Linux has released it all the same.
        }
    }
}
