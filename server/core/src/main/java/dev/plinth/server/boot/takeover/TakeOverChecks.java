package dev.plinth.server.boot.takeover;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import java.io.IOException;
import java.util.List;
import java.util.Locale;

/** The rules that concern the two processes of a take-over: their users, memory and sockets. */
final class TakeOverChecks {
    /**
     * The memory that the new process needs while the old one runs: for the JVM, the warm-up, and
     * the log's last entries. It builds its key index only after the old one has freed its own.
     */
    static final long NEW_PROCESS_BYTES = 256L << 20;

    private TakeOverChecks() {}

    /**
     * Whether a user may take over: only the directory's owner and the user of the running member
     * may. Anybody else, even root, would create files that the member's usual user cannot open. A
     * member may run as another user than the owner, for example through the directory's group.
     */
    static boolean mayTakeOver(int user, int directoryOwner, int runningUser) {
        return user == directoryOwner || user == runningUser;
    }

    static void checkMemory(long oldProcessBytes, long limitBytes) throws StartException {
        if (oldProcessBytes + NEW_PROCESS_BYTES > limitBytes) {
            throw new StartException(
                    String.format(
                            Locale.ROOT,
                            "two processes do not fit into the memory limit of %d MiB: the running one has %d MiB, and this one needs %d MiB; restart the member instead",
                            limitBytes >> 20,
                            oldProcessBytes >> 20,
                            NEW_PROCESS_BYTES >> 20));
        }
    }

    /** Whether the new process's member will use this listening socket of the old process. */
    static boolean willReuseSocket(SharedSocket socket, ServerConfig.Listeners listeners)
            throws IOException {
        for (ListenUrl url : listeners.all()) {
            if (SharedSocket.Address.of(url).equals(socket.address())) {
                return true;
            }
        }
        // The ports of keyspaces are on the hosts of the client URLs.
        for (ListenUrl url : socket.isOfKeyspace() ? listeners.client() : List.<ListenUrl>of()) {
            if (SharedSocket.Address.of(url).host().equals(socket.address().host())) {
                return true;
            }
        }
        return false;
    }
}
