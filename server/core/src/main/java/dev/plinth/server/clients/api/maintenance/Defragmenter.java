package dev.plinth.server.clients.api.maintenance;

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
    private final Histogram durationHistogram;
    private final Gauge inFlight;
    private final Log log;

    public Defragmenter(ServiceContext context) {
        this.member = context.state().member();
        this.backend = context.state().backend();
        this.log = context.measurements().log();
        this.clock = context.measurements().clock();
        Metrics metrics = context.measurements().metrics();
        this.durationHistogram =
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
     * @param nanosLeft the time until the caller's deadline. In the first quarter of that time, the
     *     work pauses for clients' writes. After that, it runs at full speed
     * @throws RefusedException if the member stops
     */
    public void run(long nanosLeft) throws RefusedException {
        long startNanos = clock.monotonicNanos();
        inFlight.add(1);
        log.info("starting defragment");
        try {
            Backend current = backend.get();
            SpaceLog.Sizes before = SpaceLog.logDefragmentationStart(current, log);
            BackgroundThrottle throttle =
                    new BackgroundThrottle(
                            member::appliedIndex, clock, TimeUnit.NANOSECONDS::sleep);
            Runnable betweenSteps = throttle.betweenSteps(nanosLeft);
            while (!current.defragment(betweenSteps)) {
                Backend next = backend.get();
                if (next == current) {
                    // The database was closed and not replaced, so the member is stopping.
                    throw RefusedException.of(EtcdError.STOPPED);
                }
                current = next;
            }
            SpaceLog.logDefragmentationEnd(
                    current, before, clock.monotonicNanos() - startNanos, log);
            log.info("finished defragment");
        } catch (RefusedException | RuntimeException e) {
            log.warn("failed to defragment", "error", e);
            throw e;
        } finally {
            inFlight.add(-1);
            durationHistogram.observeNanos(clock.monotonicNanos() - startNanos);
        }
    }
}
