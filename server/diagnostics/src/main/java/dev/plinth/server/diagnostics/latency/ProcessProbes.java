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
 * Reads what has delayed this process from the JVM's management beans and from {@link
 * KernelCounters}. None of that needs a safepoint. The classes are loaded by the first sample that
 * no call waits for, so that neither a start nor a call is delayed.
 *
 * <p>The JVM tells only each collector's last pause, to the millisecond.
 */
final class ProcessProbes implements Probes {
    private static final long MILLI = 1_000_000;
    private static final long SEARCH_NANOS = 10_000 * MILLI;
    private static final int OFFSET_READINGS = 3;

    private final KernelCounters kernel = new KernelCounters(Path.of("/"));
    private final List<GarbageCollectorMXBean> collectors = new ArrayList<>();
    private long[] collections = new long[0];

    /**
     * The monotonic time minus the wall time, taken early because the wall clock may be set later.
     */
    private final long wallOffsetNanos;

    /** The monotonic time from which the collectors count. */
    private long originNanos;

    private boolean isReady;
    private long sampledNanos;
    private long searchedNanos;
    private long pausesSinceSample;
    private boolean arePausesFrequent;

    ProcessProbes(Clock clock) {
        // A thread that loses its core between the two readings gets too small a difference.
        long offset = Long.MIN_VALUE;
        for (int i = 0; i < OFFSET_READINGS; i++) {
            offset = Math.max(offset, clock.monotonicNanos() - clock.wallMillis() * MILLI);
        }
        this.wallOffsetNanos = offset;
    }

    @Override
    public void sample(Overlaps into, long nowNanos, boolean isLeisurely) {
        if (isLeisurely && (!isReady || nowNanos - searchedNanos >= SEARCH_NANOS)) {
            searchedNanos = nowNanos;
            kernel.search();
        }
        if (!isReady) {
            if (!isLeisurely) {
                return;
            }
            findCollectors();
            sampledNanos = nowNanos;
            isReady = true;
        }
        for (Map.Entry<Activity, Long> grown : kernel.growth().entrySet()) {
            into.track(grown.getKey()).add(grown.getValue(), sampledNanos, nowNanos);
        }
        sampledNanos = nowNanos;
        notePauses(into);
        if (isLeisurely) {
            arePausesFrequent = pausesSinceSample > 1;
            pausesSinceSample = 0;
        }
    }

    private void findCollectors() {
        for (var bean : ManagementFactory.getGarbageCollectorMXBeans()) {
            // The cycles of ZGC and Shenandoah run beside the program.
            if (bean instanceof GarbageCollectorMXBean own && !bean.getName().endsWith("Cycles")) {
                collectors.add(own);
            }
        }
        collections = new long[collectors.size()];
        // Half a millisecond makes up for the rounding of the three times.
        originNanos =
                wallOffsetNanos
                        + ManagementFactory.getRuntimeMXBean().getStartTime() * MILLI
                        + MILLI / 2;
    }

    @Override
    public void catchPause(Overlaps into) {
        if (arePausesFrequent) {
            notePauses(into);
        }
    }

    private void notePauses(Overlaps into) {
        List<Span> pauses = new ArrayList<>();
        for (int i = 0; i < collections.length; i++) {
            long count = collectors.get(i).getCollectionCount();
            GcInfo last = count == collections[i] ? null : collectors.get(i).getLastGcInfo();
            if (last != null) {
                pausesSinceSample += last.getId() - collections[i];
                collections[i] = last.getId();
                Span pause =
                        new Span(
                                0,
                                originNanos + last.getStartTime() * MILLI,
                                originNanos + last.getEndTime() * MILLI);
                int at = 0;
                while (at < pauses.size() && pauses.get(at).endNanos() < pause.endNanos()) {
                    at++;
                }
                pauses.add(at, pause);
            }
        }
        for (Span pause : pauses) {
            into.track(Activity.COLLECTION).add(0, pause.beginNanos(), pause.endNanos());
        }
    }
}
