package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Piece;
import dev.plinth.server.observe.Log;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Deletes what no restore within the retention needs.
 *
 * <p>A copy that stays keeps all changes since its start. The object that completes a copy is
 * deleted before its parts and changes, so an interruption leaves no copy that lacks something.
 */
final class Retention {
    /** Until then, objects without a complete copy may belong to one that another member makes. */
    private static final long ABANDONED_MILLIS = TimeUnit.HOURS.toMillis(1);

    private static final int PIECES_PER_LIST = 10_000;
    private static final Comparator<Copy> BY_TIME =
            Comparator.comparingLong(copy -> copy.ready().millis());

    private final Archive archive;
    private final Schedule schedule;
    private final Log log;

    Retention(Archive archive, Schedule schedule, Log log) {
        this.archive = archive;
        this.schedule = schedule;
        this.log = log;
    }

    /**
     * Goes through all histories.
     *
     * @param own the history that this member writes
     * @param running the ID of the copy that it is making; empty if there is none
     */
    void run(String own, String running, long nowMillis) throws IOException {
        Map<String, List<Copy>> histories = new LinkedHashMap<>();
        for (String history : archive.histories()) {
            histories.put(history, archive.copies(history));
        }
        Set<Copy> kept = kept(histories, own, nowMillis - schedule.retentionMillis());
        long abandonedBefore = nowMillis - ABANDONED_MILLIS;
        for (Map.Entry<String, List<Copy>> each : histories.entrySet()) {
            String history = each.getKey();
            Set<String> expired = new HashSet<>();
            Set<String> needed = new HashSet<>(Set.of(running));
            long firstIndex = Long.MAX_VALUE;
            for (Copy copy : each.getValue()) {
                if (kept.contains(copy)) {
                    needed.add(copy.id());
                    firstIndex = Math.min(firstIndex, copy.start().index());
                } else {
                    archive.delete(copy.name());
                    expired.add(copy.id());
                    log.info("a full copy has expired", "history", history, "copy", copy.id());
                }
            }
            for (Archive.Part part : archive.parts(history)) {
                if (expired.contains(part.copy())
                        || (!needed.contains(part.copy())
                                && Ids.isOlder(part.copy(), abandonedBefore))) {
                    archive.delete(part.name());
                }
            }
            boolean awaitsFirstCopy =
                    each.getValue().isEmpty()
                            && (history.equals(own) || !Ids.isOlder(history, abandonedBefore));
            if (!awaitsFirstCopy) {
                deletePieces(history, firstIndex);
            }
        }
    }

    private Set<Copy> kept(Map<String, List<Copy>> histories, String own, long cutMillis)
            throws IOException {
        List<Copy> all = histories.values().stream().flatMap(List::stream).sorted(BY_TIME).toList();
        Set<Copy> kept = new HashSet<>(reaching(all, cutMillis));
        all.reversed().stream().limit(schedule.retainedCopies()).forEach(kept::add);
        for (List<Copy> copies : histories.values()) {
            // Another cluster may write to the same target, so each history counts by itself too.
            if (!copies.isEmpty() && isRecent(copies.getLast(), own, cutMillis)) {
                kept.addAll(reaching(copies, cutMillis));
            }
        }
        return kept;
    }

    private boolean isRecent(Copy newest, String own, long cutMillis) throws IOException {
        return newest.history().equals(own)
                || newest.ready().millis() > cutMillis
                || archive.end(newest).millis() > cutMillis;
    }

    /** The copies since a time, and the last one before it. */
    private static List<Copy> reaching(List<Copy> copies, long cutMillis) {
        int first = 0;
        while (first + 1 < copies.size() && copies.get(first + 1).ready().millis() <= cutMillis) {
            first++;
        }
        return copies.subList(first, copies.size());
    }

    private void deletePieces(String history, long upToIndex) throws IOException {
        while (true) {
            List<Piece> pieces = archive.pieces(history, 0, PIECES_PER_LIST);
            for (Piece piece : pieces) {
                if (piece.last().index() > upToIndex) {
                    return;
                }
                archive.delete(piece.name());
            }
            if (pieces.isEmpty()) {
                return;
            }
        }
    }
}
