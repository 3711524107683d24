package dev.plinth.server.clients.api;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.storage.SpaceLog;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Defragments this member's database while the member serves, and records that in the log and the
 * metrics. Any thread may call {@link #run}, which blocks.
 */
public final class Defragmenter {
    private final LocalMember member;
    private final Supplier<Backend> backend;
    private final Clock clock;
    private final Histogram seconds;
    private final Gauge inFlight;
    private final Log log;

    public Defragmenter(ServiceContext context) {
        this.member = context.state().member();
        this.backend = context.state().backend();
        this.log = context.measurements().log();
        this.clock = context.measurements().clock();
        Metrics metrics = context.measurements().metrics();
        this.seconds =
                metrics.histogram(
                        "etcd_disk_backend_defrag_duration_seconds",
                        "The latency distribution of backend defragmentation.",
                        Buckets.doubling(0.1, 13));
        this.inFlight =
                metrics.gauge(
                        "etcd_disk_defrag_inflight",
                        "Whether or not defrag is active on the member. 1 means active, 0 means"
                                + " not.");
    }

    /**
     * Defragments the database. If a leader's snapshot replaces it meanwhile, starts over with the
     * new one.
     *
     * @param nanosLeft the time until the caller's deadline. In its first quarter, the work pauses
     *     while clients write
     * @throws RefusedException if the member stops
     */
    public void run(long nanosLeft) throws RefusedException {
        long startNanos = clock.monotonicNanos();
        inFlight.add(1);
        log.info("starting defragment");
        try {
            Backend present = backend.get();
            SpaceLog.Sizes before = SpaceLog.defragmenting(present, log);
            BackgroundThrottle pace =
                    new BackgroundThrottle(
                            member::appliedIndex, clock, TimeUnit.NANOSECONDS::sleep);
            Runnable betweenSteps = pace.betweenSteps(nanosLeft);
            while (!present.defragment(betweenSteps)) {
                Backend next = backend.get();
                if (next == present) {
                    // The database was closed and not replaced, so the member is stopping.
                    throw RefusedException.of(EtcdError.STOPPED);
                }
                present = next;
            }
            SpaceLog.defragmented(present, before, clock.monotonicNanos() - startNanos, log);
            log.info("finished defragment");
        } catch (RefusedException | RuntimeException e) {
            log.warn("failed to defragment", "error", e);
            throw e;
        } finally {
            inFlight.add(-1);
            seconds.observeNanos(clock.monotonicNanos() - startNanos);
        }
    }
}
