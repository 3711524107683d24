package dev.plinth.lab.torture.traffic;

import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyRange;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchItem;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.history.LongKeys;
import dev.plinth.lab.torture.history.Violations;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongSupplier;

/**
 * Watches all keys through one member during a torture round, from the first revision on, and fills
 * the {@link ChangeLog}.
 */
public final class ChangeWatcher implements AutoCloseable {
    private static final long RETRY_MILLIS = 50;

    private final StoreAccess access;
    private final String memberName;
    private final ChangeLog changeLog;
    private final Violations violations;
    private final LongSupplier clock;
    private final PlinthClient client;
    private final Thread thread;
    private volatile boolean isClosing;

    public ChangeWatcher(
            StoreAccess access, ChangeLog changeLog, Violations violations, LongSupplier clock) {
        this.access = access;
        this.memberName = access.name();
        this.changeLog = changeLog;
        this.violations = violations;
        this.clock = clock;
        // A time of zero turns off keep-alive pings. If a busy machine answered one late, the
        // client would reopen a watch that no fault has hit.
        this.client =
                access.clientBuilder().keepAlive(Duration.ZERO, Duration.ofSeconds(5)).build();
        this.thread = Thread.ofVirtual().name("historian-" + access).start(this::run);
    }

    private void run() {
        while (!isClosing) {
            try (WatchCursor cursor =
                    client.watches()
                            .open(
                                    WatchSpec.of(KeyRange.all())
                                            .from(changeLog.position(memberName) + 1))) {
                while (true) {
                    if (cursor.next() instanceof WatchSignal.Batch batch) {
                        report(batch.items());
                    }
                }
            } catch (EtcdException.Compacted e) {
                handleCompaction(e.compactRevision());
            } catch (EtcdException e) {
                if (access.member().isExpectedLearnerRefusal(e)) {
                    pause();
                } else if (!isClosing) {
                    violations.addAt(
                            clock.getAsLong(),
                            "a watch stays open",
                            "the one at %s ended: %s".formatted(memberName, e.getMessage()));
                    pause();
                }
            }
        }
    }

    private void pause() {
        try {
            Thread.sleep(RETRY_MILLIS);
        } catch (InterruptedException _) {
            isClosing = true;
        }
    }

    /** Passes the events to the change log, grouped by revision. */
    private void report(List<WatchItem> items) {
        long time = clock.getAsLong();
        int begin = 0;
        while (begin < items.size()) {
            long revision = items.get(begin).revision();
            List<KeyVersion> changed = new ArrayList<>();
            int next = begin;
            for (; next < items.size() && items.get(next).revision() == revision; next++) {
                changed.add(
                        switch (items.get(next)) {
                            case WatchItem.Put put -> KeyVersion.of(put.now());
                            case WatchItem.Delete delete ->
                                    KeyVersion.deletion(LongKeys.name(delete.key()), revision);
                        });
            }
            changeLog.recordRevision(memberName, revision, changed, time);
            begin = next;
        }
    }

    /**
     * Handles a watch that a compaction has ended. Compactions go up to what the fastest watcher
     * has seen, so this watcher may have missed revisions. But if the revision that it needs next
     * is still there, the end of its watch is a violation.
     */
    private void handleCompaction(long compactRevision) {
        long position = changeLog.position(memberName);
        if (compactRevision <= position + 1) {
            violations.addAt(
                    clock.getAsLong(),
                    "a watch ends as compacted only if it missed changes",
                    String.format(
                            Locale.ROOT,
                            "the watcher at %s had reported everything up to revision %d; revision %d was compacted",
                            memberName,
                            position,
                            compactRevision));
            pause();
        }
        changeLog.recordSkip(memberName, Math.max(position, compactRevision - 1));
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
