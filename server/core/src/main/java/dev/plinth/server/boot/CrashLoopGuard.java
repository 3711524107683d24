package dev.plinth.server.boot;

import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.clients.status.DamagedHttp;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.server.tls.ServerTls;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a damaged database from causing a crash loop. The first start fails if it cannot open the
 * database, so that whoever has started the member notices. If the next start meets the same
 * damage, the process keeps running. It responds to health probes, and tries again from time to
 * time, since the operator or the other members may have made a start possible.
 */
final class CrashLoopGuard {
    private static final long PAUSE_NANOS_MIN = TimeUnit.SECONDS.toNanos(10);
    private static final long PAUSE_NANOS_MAX = TimeUnit.MINUTES.toNanos(5);

    /** One attempt to start the member. */
    interface Attempt {
        RunningParts run() throws StartException;
    }

    private final CheckedStart checked;
    private final ServerConfig config;

    /** A file that describes the damage which made the last start fail. */
    private final MarkFile mark;

    private final Log log;

    CrashLoopGuard(CheckedStart checked, Log log) {
        Disk disk = new LinuxDisk();
        this.checked = checked;
        this.config = checked.config();
        this.mark =
                MarkFile.ofFailedStart(
                        disk,
                        new DataDir(
                                disk,
                                config.identity().dataDir(),
                                config.identity().walDir(),
                                log));
        this.log = log;
    }

    /**
     * Starts the member, and returns once it runs. It retries only if the database has the same
     * damage as at the previous start. Other failures are thrown.
     */
    RunningParts start(Attempt attempt) throws StartException {
        for (long pauseNanos = PAUSE_NANOS_MIN;
                ;
                pauseNanos = Math.min(2 * pauseNanos, PAUSE_NANOS_MAX)) {
            try {
                RunningParts parts = attempt.run();
                clearMark();
                return parts;
            } catch (StartException | RuntimeException e) {
                String damage = DamageException.findDatabaseDamage(e);
                if (damage == null || !recordAndCheckRepeated(damage)) {
                    throw e;
                }
                log.error(
                        "the member cannot start, because its database is damaged; waiting instead of ending again",
                        "error",
                        e.getMessage(),
                        "retry-in",
                        GoDuration.format(pauseNanos),
                        "remedy",
                        "replace this member, or restore a snapshot or a backup if it is the only one; see \"Damaged files\" in docs/operate/troubleshooting.md");
                serveProbesFor(pauseNanos);
            }
        }
    }

    /**
     * Whether the last start has met this damage too. If not, records the damage for the next
     * start.
     */
    private boolean recordAndCheckRepeated(String damage) {
        try {
            if (mark.isSet() && mark.text().equals(damage.strip())) {
                return true;
            }
            mark.set(damage);
            return false;
        } catch (IOException _) {
            // Without the mark file, no start would know that it is a repeated one, and the process
            // would crash in a loop.
            return true;
        }
    }

    private void clearMark() {
        try {
            mark.clear();
        } catch (IOException e) {
            log.warn("cannot remove the mark of a failed start", "error", e.getMessage());
        }
    }

    /** Waits for this long, and meanwhile responds only to probes on the HTTP ports. */
    private void serveProbesFor(long nanos) throws StartException {
        try (RunningParts parts = new RunningParts(log)) {
            SocketLoops sockets =
                    SocketLoops.open(
                            /* loops= */ 1,
                            config.listeners().reusePort(),
                            ThreadScheduling::withShortSlice);
            parts.onClose("sockets", sockets);
            ListenerSecurity security = checked.listenerSecurity();
            for (ListenUrl url : config.listeners().metrics()) {
                listen(url, security.forMetricsUrl(url), sockets, parts);
            }
            for (ListenUrl url :
                    config.listeners().clientHttp().isEmpty()
                            ? config.listeners().client()
                            : config.listeners().clientHttp()) {
                listen(url, security.forClientUrl(url), sockets, parts);
            }
            TimeUnit.NANOSECONDS.sleep(nanos);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted while waiting for the next start", e);
        }
    }

    private void listen(
            ListenUrl url, @Nullable ServerTls tls, SocketLoops sockets, RunningParts parts)
            throws StartException {
        try {
            parts.onClose("socket file", () -> ListenAddresses.removeSocket(url, log));
            // prepareAddress deletes a socket file that an earlier process has left.
            parts.onClose(
                    "http listener",
                    HttpListener.start(
                            ListenAddresses.prepareAddress(url, sockets),
                            sockets,
                            tls,
                            new DamagedHttp()));
            log.info("serving probes only, and no client traffic", "address", url.text());
        } catch (IOException e) {
            throw new StartException(ListenAddresses.bindErrorMessage(url, e), e);
        }
    }
}
