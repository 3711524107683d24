package dev.plinth.lab.torture.traffic;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchItem;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.KeyVersion;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * A client of the {@link KubernetesTraffic} that lists the keys with a prefix and then watches
 * them, as the informers of Kubernetes' controllers do. It starts over if the history that it still
 * needs was compacted. Its watches must report the same changes of these keys as the {@link
 * ChangeLog}.
 */
final class Informer implements AutoCloseable {
    private static final String WATCH_IS_COMPLETE = "a watch reports every change once, in order";
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
    private static final long RETRY_MILLIS = 100;

    /** How long a watch may take to catch up when nothing changes any more. */
    private static final long CATCH_UP_TIMEOUT_NANOS = Duration.ofMinutes(3).toNanos();

    /**
     * If members keep at least this many log entries for slow followers, a follower needs a
     * snapshot only after a fault.
     */
    private static final int CATCH_UP_ENTRIES_MIN = 1_000;

    private final TrafficContext context;
    private final StoreAccess member;
    private final String prefix;
    private final PlinthClient client;
    private final RecordingClient recordingClient;

    /** For each watch so far, its start revision and the changes that it has reported. */
    private final WatchPeriods periods = new WatchPeriods();

    private final Thread thread;
    private volatile boolean isClosing;

    Informer(TrafficContext context, StoreAccess member, String prefix) {
        this.context = context;
        this.member = member;
        this.prefix = prefix;
        // A time of zero turns off keep-alive pings. If a busy machine answered one late, the
        // client would reopen a watch that no fault has hit.
        this.client =
                member.clientBuilder()
                        .keepAlive(Duration.ZERO, CALL_TIMEOUT)
                        .defaultDeadline(CALL_TIMEOUT)
                        .build();
        this.recordingClient = context.clientFactory().apply(member, client);
        this.thread = Thread.ofVirtual().name("informer-" + member).start(this::run);
    }

    private void run() {
        try {
            while (!isClosing) {
                Optional<List<KeyVersion>> listed = recordingClient.list(prefix);
                if (listed.isPresent()) {
                    watch(recordingClient.history().getLast().revision());
                }
                Thread.sleep(RETRY_MILLIS);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Records the changes after the revision of a list, until the watch ends. */
    private void watch(long revision) {
        periods.begin(revision);
        long openedNanos = context.clock().getAsLong();
        WatchSpec spec = WatchSpec.prefix(Bytes.of(prefix)).from(revision + 1);
        try (WatchCursor cursor = client.watches().open(spec)) {
            while (true) {
                if (cursor.next() instanceof WatchSignal.Batch batch) {
                    periods.recordChanges(
                            batch.items().stream().map(Informer::toKeyVersion).toList());
                }
            }
        } catch (EtcdException.Compacted e) {
            checkEndByCompaction(openedNanos, e.compactRevision());
        } catch (EtcdException e) {
            if (!isClosing && !member.member().isExpectedLearnerRefusal(e)) {
                context.reportViolation(
                        "a watch stays open",
                        "the watch of %s at %s ended: %s"
                                .formatted(prefix, member, e.getMessage()));
            }
        }
    }

    private static KeyVersion toKeyVersion(WatchItem item) {
        return switch (item) {
            case WatchItem.Put put -> KeyVersion.of(put.now());
            case WatchItem.Delete delete ->
                    KeyVersion.deletion(delete.key().utf8(), delete.revision());
        };
    }

    /**
     * Reports a violation if a compaction has ended an uninterrupted watch. Such a watch has missed
     * nothing, even if its keys have not changed for long, so compaction must not end it. Faults
     * interrupt watches, and so does a snapshot that the leader sends to a slow follower.
     */
    private void checkEndByCompaction(long openedNanos, long revision) {
        boolean snapshotsNeedFault =
                context.members().size() == 1
                        || context.limits().catchUpEntries() >= CATCH_UP_ENTRIES_MIN;
        long now = context.clock().getAsLong();
        if (snapshotsNeedFault && !context.faultLog().hasFaultBetween(openedNanos, now)) {
            context.reportViolation(
                    "a watch ends as compacted only if it missed changes",
                    String.format(
                            Locale.ROOT,
                            "the watch of %s at %s was open since %.1f s without a fault, and the compaction of revision %d ended it",
                            prefix,
                            member,
                            openedNanos / 1e9,
                            revision));
        }
    }

    /**
     * Compares what the watches reported with the log. Call it when the log is complete and nothing
     * changes any more.
     */
    void check() throws InterruptedException {
        String difference = periods.awaitAndCompare(this::changesSince, CATCH_UP_TIMEOUT_NANOS);
        if (difference != null) {
            context.reportViolation(
                    WATCH_IS_COMPLETE,
                    "the watch of %s at %s %s".formatted(prefix, member, difference));
        }
    }

    private List<KeyVersion> changesSince(long revision) {
        List<KeyVersion> changes = new ArrayList<>();
        long last = context.changeLog().lastRevision();
        for (long each = revision + 1; each <= last; each++) {
            for (KeyVersion item : context.changeLog().changesAt(each)) {
                if (item.key().startsWith(prefix)) {
                    changes.add(item);
                }
            }
        }
        return changes;
    }

    @Override
    public void close() {
        isClosing = true;
        client.close();
        try {
            thread.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
