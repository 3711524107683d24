package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Piece;
import dev.plinth.server.observe.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Moves changes from the journal to the target while this member leads. One thread.
 *
 * <p>A new leader continues a history only if it has itself applied the history's last entry, after
 * it announced itself to the cluster. A restored, forced or copied cluster never has: from its
 * first announcement on, its entries are in no other cluster's history. It begins a new history,
 * and so does a leader whose journal lacks changes.
 *
 * <p>Only committed entries are uploaded. So a deposed leader does no harm: its pieces overlap with
 * those of its successor, and say the same.
 */
final class Uploader {
    /** How many of the newest histories a new leader looks at. */
    private static final int CANDIDATES = 8;

    private final Journal journal;
    private final Archive archive;
    private final Leadership member;
    private final Schedule schedule;
    private final Clock clock;
    private final RandomGenerator random;
    private final BackupMetrics metrics;
    private final Log log;
    private final Retries retries;

    /** The first index that is certainly not before this process's announcement. */
    private volatile long ownFromIndex = Long.MAX_VALUE;

    private volatile @Nullable Shift shift;
    private byte[] buffer = {};
    private long uploadedNanos;

    Uploader(Journal journal, Archive archive, BackupContext context) {
        this.journal = journal;
        this.archive = archive;
        this.member = context.member();
        this.schedule = context.schedule();
        this.clock = context.clock();
        this.random = context.random();
        this.metrics = context.metrics();
        this.log = context.log();
        this.retries = context.retries("upload changes");
    }

    /** The member has applied its own announcement. Any thread. */
    void announced() {
        // Without an end, a snapshot came later, and the entries after it are later still.
        Journal.Place end = journal.awaitEnd();
        ownFromIndex = end == null ? journal.appliedIndex() : end.moment().index();
    }

    /** Null unless this member writes a history. Any thread. */
    @Nullable Shift shift() {
        return shift;
    }

    /** Does one step, if one is due. Returns whether it did. */
    boolean doWork() {
        if (!member.leads() || ownFromIndex == Long.MAX_VALUE) {
            finish();
            return false;
        }
        Shift current = shift;
        measure(current);
        return retries.attempt(() -> current == null ? takeOver() : uploadIfDue(current));
    }

    /** Uploads what is left, because there may be no successor, and ends the shift. */
    void finish() {
        Shift ended = shift;
        shift = null;
        Journal.Place end = ended == null ? null : journal.end();
        if (ended != null && end != null) {
            boolean isMoving = true;
            while (isMoving && ended.uploaded.position() < end.position()) {
                isMoving = retries.attempt(() -> upload(ended));
            }
        }
        metrics.waitingSinceMillis = BackupMetrics.NEVER;
        metrics.withoutCopySinceMillis = BackupMetrics.NEVER;
    }

    private void measure(@Nullable Shift current) {
        if (current != null) {
            Journal.Place uploaded = current.uploaded;
            metrics.waitingSinceMillis =
                    journal.bytesAfter(uploaded) == 0
                            ? BackupMetrics.NEVER
                            : journal.millisAfter(uploaded);
        }
        if (current != null && current.hasCopy) {
            metrics.withoutCopySinceMillis = BackupMetrics.NEVER;
            metrics.revision.set(current.uploaded.moment().revision());
        } else if (metrics.withoutCopySinceMillis == BackupMetrics.NEVER) {
            metrics.withoutCopySinceMillis =
                    Math.min(metrics.waitingSinceMillis, clock.wallMillis());
        }
    }

    private boolean takeOver() throws IOException {
        List<String> histories = archive.histories();
        Map<String, Moment> ends = new LinkedHashMap<>();
        Set<String> copied = new HashSet<>();
        long fromIndex = Math.max(ownFromIndex, journal.firstIndex());
        for (String history : histories.reversed().stream().limit(CANDIDATES).toList()) {
            if (archive.canContinue(history)) {
                List<Copy> copies = archive.copies(history);
                List<Piece> pieces = archive.pieces(history, fromIndex);
                if (!copies.isEmpty()) {
                    copied.add(history);
                    ends.put(history, copies.getLast().ready());
                }
                if (!pieces.isEmpty()) {
                    ends.put(history, pieces.getLast().last());
                }
            }
        }
        // Otherwise, a leader that was paused would take its successor's history for a foreign one.
        member.catchUp();
        Journal.Place now = journal.awaitEnd();
        if (now == null || !member.leads()) {
            return false;
        }
        uploadedNanos = clock.monotonicNanos() - schedule.intervalNanos();
        for (Map.Entry<String, Moment> end : ends.entrySet()) {
            Moment last = end.getValue();
            Journal.Place place = last.index() < fromIndex ? null : journal.find(last);
            if (place != null && !journal.isHoleAfter(place)) {
                log.info(
                        "continuing the backup",
                        "history",
                        end.getKey(),
                        "revision",
                        last.revision());
                shift = new Shift(end.getKey(), place, copied.contains(end.getKey()));
                return true;
            }
        }
        String history = archive.newHistory(clock.wallMillis(), random);
        log.info(
                "beginning a new history of the backup",
                "history",
                history,
                "revision",
                now.moment().revision());
        metrics.histories.increment();
        shift = new Shift(history, now, false);
        return true;
    }

    private boolean uploadIfDue(Shift current) throws IOException {
        boolean isDue =
                clock.monotonicNanos() - uploadedNanos >= schedule.intervalNanos()
                        || journal.isFilling(current.uploaded, schedule.objectBytes())
                        || current.isAwaited;
        return isDue && journal.bytesAfter(current.uploaded) > 0 && upload(current);
    }

    private boolean upload(Shift current) throws IOException {
        long startNanos = clock.monotonicNanos();
        Journal.Place from = current.uploaded;
        long wanted = Math.min(journal.bytesAfter(from), schedule.objectBytes());
        if (buffer.length < wanted) {
            buffer = new byte[(int) Math.min(2 * wanted, schedule.objectBytes())];
        }
        Journal.Batch batch = journal.read(from, buffer);
        if (batch == null) {
            log.warn(
                    "the backup has a gap, because changes did not fit into --backup-buffer-bytes",
                    "history",
                    current.history,
                    "last-revision",
                    from.moment().revision());
            shift = null;
            return false;
        }
        Piece piece = new Piece(current.history, from.moment(), batch.end().moment(), 0);

        metrics.writtenBytes.add(archive.write(piece.name(), batch.content()));
        current.uploaded = batch.end();
        current.isAwaited = false;
        uploadedNanos = startNanos;
        measure(current);
        return true;
    }
}
