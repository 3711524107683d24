package dev.plinth.server.boot;

import dev.plinth.server.boot.engine.TokenIssuers;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.auth.PasswordFile;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.StorageCheck;
import dev.plinth.server.tls.AutoTlsCertificate;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.server.tls.PeerSecurity;
import dev.plinth.walio.check.LinuxSystemView;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * The result of a start's first phase, which reads and checks the files that the flags name, and
 * changes nothing. {@link Bootstrap} runs a member from it. The process keeps it, so a member that
 * starts again in this process does not depend on what has become of those files.
 *
 * <p>Only the thread that starts members uses it.
 */
final class CheckedStart implements AutoCloseable {
    private final Extensions extensions;
    private final StorageCheck storage;
    private final @Nullable String rootPassword;
    private final InstantSource time;
    private final Log log;

    /** Runs the DNS lookups for the checks of certificates. */
    private final ExecutorService lookups = Executors.newVirtualThreadPerTaskExecutor();

    private ServerConfig config;

    // These are null until they are needed, if their certificates have to be generated.
    private @Nullable PeerSecurity peerSecurity;
    private @Nullable ListenerSecurity listenerSecurity;

    private CheckedStart(ServerConfig flags, Extensions extensions, Disk disk, Clock clock, Log log)
            throws StartException {
        this.extensions = extensions;
        this.time = () -> Instant.ofEpochMilli(clock.wallMillis());
        this.log = log;
        // The start itself warns of unknown files.
        boolean _ = dataDir(flags, disk).wasUsedBefore();
        this.storage = StorageCheck.run(new LinuxSystemView(disk), flags, log);
        this.config = flags.withAuth(TokenIssuers.readKeys(flags.auth(), clock));
        Path passwordFile = flags.auth().rootPasswordFile();
        this.rootPassword =
                passwordFile == null ? null : PasswordFile.read("root-password-file", passwordFile);
        Path dataDir = flags.identity().dataDir();
        if (!AutoTlsCertificate.wouldGenerate(
                flags.peers().tls(), AutoTlsCertificate.peerFolder(dataDir))) {
            var _ = peerSecurity();
        }
        if (!AutoTlsCertificate.wouldGenerate(
                flags.clients().tls(), AutoTlsCertificate.clientFolder(dataDir))) {
            var _ = listenerSecurity();
        }
        ClientPort.requireEnoughFiles();
    }

    /**
     * Runs the first phase for the core and for each extension. The result owns the extensions.
     *
     * @throws StartException with the message for the operator
     */
    static CheckedStart of(
            ServerConfig flags, Extensions extensions, Disk disk, Clock clock, Log log)
            throws StartException {
        try {
            CheckedStart checked = new CheckedStart(flags, extensions, disk, clock, log);
            extensions.check(flags);
            return checked;
        } catch (StartException | RuntimeException e) {
            extensions.release();
            throw e;
        }
    }

    /** The member's directories, for a look that logs nothing. */
    static DataDir dataDir(ServerConfig config, Disk disk) {
        return new DataDir(
                disk, config.identity().dataDir(), config.identity().walDir(), Log.silent());
    }

    /** The settings for the next start. */
    ServerConfig config() {
        return config;
    }

    /** Makes later starts ignore the flags that ask for an action at the start. */
    void dropOneTimeActions() {
        config = config.withoutOneTimeActions();
    }

    Extensions extensions() {
        return extensions;
    }

    StorageCheck storage() {
        return storage;
    }

    @Nullable String rootPassword() {
        return rootPassword;
    }

    /** Whether {@link #peerSecurity} returns without writing a file. */
    boolean hasPeerSecurity() {
        return peerSecurity != null;
    }

    /** With {@code --peer-auto-tls}, the first call may write a certificate. */
    PeerSecurity peerSecurity() throws StartException {
        if (peerSecurity == null) {
            peerSecurity = PeerSecurity.open(config, time, new SecureRandom(), lookups, log);
        }
        return peerSecurity;
    }

    /** With {@code --auto-tls}, the first call may write a certificate. */
    ListenerSecurity listenerSecurity() throws StartException {
        if (listenerSecurity == null) {
            listenerSecurity =
                    ListenerSecurity.open(config, time, new SecureRandom(), lookups, log);
        }
        return listenerSecurity;
    }

    /** Call this once no member of this start runs, unless the process ends anyway. */
    @Override
    public void close() {
        lookups.shutdownNow();
        extensions.release();
    }
}
