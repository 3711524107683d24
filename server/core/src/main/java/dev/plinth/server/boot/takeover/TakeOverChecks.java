package dev.plinth.server.boot.takeover;

import dev.plinth.server.boot.engine.TokenIssuers;
import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.auth.PasswordFile;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.StorageCheck;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.server.tls.PeerSecurity;
import dev.plinth.walio.check.LinuxSystemView;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The checks that a new process makes before it stops the old one and takes over its member. They
 * find the reasons for which the new process's start would fail, as far as that is possible while
 * the old process holds the locks and ports. Each {@code check} method throws with the message for
 * the operator.
 */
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

    /**
     * Checks the storage, and the files that the flags name. This logs nothing, because the real
     * start gives the same warnings.
     */
    static void checkFiles(ServerConfig config, DataDir dir, Clock clock) throws StartException {
        Log silent = Log.silent();
        InstantSource time = () -> Instant.ofEpochMilli(clock.wallMillis());
        // The results are not needed: each of these calls throws if the real start would fail.
        boolean _ = dir.wasUsedBefore();
        new StorageCheck(new LinuxSystemView(new LinuxDisk()), new Metrics(), silent).run(config);
        var _ = PeerSecurity.open(config, time, new SecureRandom(), Runnable::run, silent);
        var _ = ListenerSecurity.open(config, time, new SecureRandom(), Runnable::run, silent);
        TokenIssuers.check(config.auth().tokenSpec(), clock, silent);
        Path password = config.auth().rootPasswordFile();
        if (password != null) {
            var _ = PasswordFile.read("root-password-file", password);
        }
    }

    /**
     * Checks that the listen URLs can be bound.
     *
     * @param oldPorts the ports of the running process. They are in use, so for these URLs only the
     *     host is checked, by binding port 0
     */
    static void checkPorts(ServerConfig.Listeners listeners, Set<Integer> oldPorts)
            throws StartException {
        List<ListenUrl> urlsToCheck = new ArrayList<>();
        for (ListenUrl url : urls(listeners)) {
            urlsToCheck.add(
                    !url.isUnix() && oldPorts.contains(url.port())
                            ? new ListenUrl(
                                    url.scheme(),
                                    url.host(),
                                    /* port= */ 0,
                                    url.text(),
                                    /* plain= */ null)
                            : url);
        }
        ListenAddresses.checkBindable(urlsToCheck, listeners.reusePort());
    }

    /** Whether the new process's member will use this listening socket of the old process. */
    static boolean willReuseSocket(SharedSocket socket, ServerConfig.Listeners listeners)
            throws IOException {
        for (ListenUrl url : urls(listeners)) {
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

    private static List<ListenUrl> urls(ServerConfig.Listeners all) {
        return Stream.of(all.peer(), all.client(), all.clientHttp(), all.metrics())
                .flatMap(List::stream)
                .toList();
    }
}
