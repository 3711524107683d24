package dev.plinth.server.diagnostics.latency;

import com.sun.management.GarbageCollectorMXBean;
import com.sun.management.GcInfo;
import dev.plinth.server.timeline.SpanRing.Span;
import dev.plinth.walio.io.Clock;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Records what has delayed this process, such as GC pauses. It reads the JVM's management beans and
 * {@link KernelCounters}, which needs no safepoint. The first sample in the background loads the
 * classes of the beans, so that loading delays neither the start of the member nor a call.
 *
 * <p>The JVM tells only each collector's last pause, to the millisecond.
 */
final class ProcessProbes implements Probes {
    private static final long NANOS_PER_MILLI = 1_000_000;

    /** How often to look for new threads and CPU limits. */
    private static final long SEARCH_INTERVAL_NANOS = 10_000 * NANOS_PER_MILLI;

    private static final int OFFSET_READINGS = 3;

    private final KernelCounters kernel = new KernelCounters(Path.of("/"));
    private final List<GarbageCollectorMXBean> collectors = new ArrayList<>();
    private long[] seenCollectionCounts = new long[0];

    /**
     * The monotonic time minus the wall time, taken early because the wall clock may be set later.
     */
    private final long wallOffsetNanos;

    /** The monotonic time of the JVM's start, from which the collectors count their times. */
    private long jvmStartNanos;

    private boolean hasFoundCollectors;
    private long lastSampleNanos;
    private long lastSearchNanos;
    private long pausesSinceSample;

    /** Whether more than one GC pause came between the last two background samples. */
    private boolean arePausesFrequent;

    ProcessProbes(Clock clock) {
        // If the thread loses its core between reading the two clocks, the difference is too small.
        // So take the largest of several.
        long offset = Long.MIN_VALUE;
        for (int i = 0; i < OFFSET_READINGS; i++) {
            offset =
                    Math.max(offset, clock.monotonicNanos() - clock.wallMillis() * NANOS_PER_MILLI);
        }
        this.wallOffsetNanos = offset;
    }

    @Override
    public void sample(Overlaps overlaps, long nowNanos, boolean isInBackground) {
        if (isInBackground
                && (!hasFoundCollectors || nowNanos - lastSearchNanos >= SEARCH_INTERVAL_NANOS)) {
            lastSearchNanos = nowNanos;
            kernel.discoverCounters();
        }
        if (!hasFoundCollectors) {
            if (!isInBackground) {
                return;
            }
            findCollectors();
            lastSampleNanos = nowNanos;
            hasFoundCollectors = true;
        }
        for (Map.Entry<Activity, Long> grown : kernel.readGrowthNanos().entrySet()) {
            overlaps.track(grown.getKey()).add(grown.getValue(), lastSampleNanos, nowNanos);
        }
        lastSampleNanos = nowNanos;
        recordGcPauses(overlaps);
        if (isInBackground) {
            arePausesFrequent = pausesSinceSample > 1;
            pausesSinceSample = 0;
        }
    }

    private void findCollectors() {
        for (var bean : ManagementFactory.getGarbageCollectorMXBeans()) {
            // ZGC and Shenandoah also have beans for their cycles, which do not pause the program.
            if (bean instanceof GarbageCollectorMXBean collector
                    && !bean.getName().endsWith("Cycles")) {
                collectors.add(collector);
            }
        }
        seenCollectionCounts = new long[collectors.size()];
        // Add half a millisecond, because the wall clock, the start time and the times of the
        // pauses are only known in whole milliseconds.
        jvmStartNanos =
                wallOffsetNanos
                        + ManagementFactory.getRuntimeMXBean().getStartTime() * NANOS_PER_MILLI
                        + NANOS_PER_MILLI / 2;
    }

    @Override
    public void recordGcPauseIfFrequent(Overlaps overlaps) {
        if (arePausesFrequent) {
            recordGcPauses(overlaps);
        }
    }

    /**
     * Records the last pause of each collector that has run again. The pauses are sorted by their
     * ends, because {@link Overlaps} needs them in that order.
     */
    private void recordGcPauses(Overlaps overlaps) {
        List<Span> pauses = new ArrayList<>();
        for (int i = 0; i < seenCollectionCounts.length; i++) {
            long count = collectors.get(i).getCollectionCount();
            GcInfo last =
                    count == seenCollectionCounts[i] ? null : collectors.get(i).getLastGcInfo();
            if (last != null) {
                // The ID of a collection is the number of collections so far.
                pausesSinceSample += last.getId() - seenCollectionCounts[i];
                seenCollectionCounts[i] = last.getId();
                Span pause =
                        new Span(
                                /* value= */ 0,
                                jvmStartNanos + last.getStartTime() * NANOS_PER_MILLI,
                                jvmStartNanos + last.getEndTime() * NANOS_PER_MILLI);
                int at = 0;
                while (at < pauses.size() && pauses.get(at).endNanos() < pause.endNanos()) {
                    at++;
                }
                pauses.add(at, pause);
            }
        }
        for (Span pause : pauses) {
            overlaps.track(Activity.COLLECTION)
                    .add(/* value= */ 0, pause.beginNanos(), pause.endNanos());
        }
    }
}
