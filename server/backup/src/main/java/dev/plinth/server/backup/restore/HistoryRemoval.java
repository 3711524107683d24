package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.ownership.Succession;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.state.cluster.HistoryId;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Deletes what one cluster has written to a backup: a history, the earlier histories of that
 * cluster, and what it has stored for its keyspaces. It leaves what another history needs. Nothing
 * is deleted before {@link #delete}, and after an interruption the same removal can be repeated.
 * One thread.
 */
public final class HistoryRemoval {
    /** A cluster that has written within this time may still run. It is three heartbeats. */
    private static final long RUNNING_MILLIS = TimeUnit.MINUTES.toMillis(3);

    /**
     * The part of one store's backup that is to be deleted.
     *
     * @param keyspace empty for the store at the URL itself
     * @param segments their names, oldest first
     */
    public record Part(String keyspace, List<Candidate> histories, List<String> segments) {}

    private final Archive archive;
    private final HistoryChoice choice;
    private final Candidate chosen;
    private final List<Part> parts = new ArrayList<>();
    private final List<Candidate> remaining;
    private final List<String> keptKeyspaces = new ArrayList<>();

    /**
     * Works out what to delete.
     *
     * @throws IOException if there is no such history, or if a later one of its cluster remains
     */
    public HistoryRemoval(Archive archive, String name) throws IOException {
        SegmentListing listing = new SegmentListing(archive);
        this.archive = archive;
        this.choice = new HistoryChoice(listing);
        List<Candidate> named = choice.named(name);
        if (named.size() > 1) {
            throw new IOException(
                    "several histories have that name; choose one:"
                            + HistoryChoice.formatAsLines(named));
        }
        this.chosen = named.getFirst();
        Succession succession = new Succession(listing);
        Set<Segment> past = succession.past(chosen.history());
        List<Candidate> all = choice.named(/* name= */ "");
        this.remaining =
                all.stream().filter(each -> !past.contains(each.history().lastSegment())).toList();
        for (Candidate other : remaining.reversed()) {
            if (succession.past(other.history()).contains(chosen.history().lastSegment())) {
                throw new IOException(
                        "%s is an earlier history of the cluster that has written %s. It expires with that cluster's --backup-retention, or is removed together with that history"
                                .formatted(chosen.name(), other.name()));
            }
        }
        parts.add(part(/* keyspace= */ "", listing, all, remaining));
        planKeyspaces();
    }

    /** The part with all histories of a store, except for the kept ones and what those need. */
    private static Part part(
            String keyspace, SegmentListing listing, List<Candidate> all, List<Candidate> kept)
            throws IOException {
        Succession succession = new Succession(listing);
        List<Candidate> removed = all.stream().filter(each -> !kept.contains(each)).toList();
        Set<Segment> segments = new HashSet<>();
        for (Candidate each : removed) {
            segments.addAll(succession.past(each.history()));
        }
        for (Candidate each : kept) {
            segments.removeAll(succession.past(each.history()));
            each.history().stretches().forEach(stretch -> segments.remove(stretch.segment()));
        }
        List<Candidate> needed =
                removed.stream()
                        .filter(each -> !segments.contains(each.history().lastSegment()))
                        .toList();
        return new Part(
                keyspace,
                removed.stream().filter(each -> !needed.contains(each)).toList(),
                listing.segments().stream().filter(segments::contains).map(Segment::name).toList());
    }

    private void planKeyspaces() throws IOException {
        String id = chosen.history().ownerId();
        Set<String> successors = new HashSet<>();
        for (Candidate other : remaining) {
            if (other.history().ownerId().equals(id)) {
                // The keyspaces of two clones cannot be told apart.
                return;
            }
            if (choice.replaces(other, chosen)) {
                successors.add(other.history().ownerId());
            }
        }
        for (String keyspace : archive.keyspaces()) {
            SegmentListing listing = new SegmentListing(archive.ofKeyspace(keyspace));
            if (!listing.histories().isEmpty()) {
                planKeyspace(keyspace, listing, id, successors);
            }
        }
    }

    /**
     * Adds the histories of a keyspace that the removed cluster has written. It keeps those of a
     * keyspace that no other cluster has backed up, because a restore may have left it out.
     *
     * @param successors the history IDs of the clusters that have replaced the removed one
     */
    private void planKeyspace(
            String keyspace, SegmentListing listing, String id, Set<String> successors)
            throws IOException {
        List<Candidate> all = new HistoryChoice(listing).named(/* name= */ "");
        List<Candidate> written = new ArrayList<>();
        for (Candidate each : all) {
            if (each.history().mainId().equals(id) || isWrittenWithoutId(each, all, successors)) {
                written.add(each);
            }
        }
        List<Candidate> kept = new ArrayList<>(all);
        for (Candidate each : written) {
            if (all.stream()
                    .anyMatch(other ->
                            !written.contains(other)
                                    && other.first() != null
                                    && Lineage.isSame(other.cluster(), each.cluster()))) {
                kept.remove(each);
            }
        }
        if (!Collections.disjoint(kept, written)) {
            keptKeyspaces.add(keyspace);
        }
        if (kept.size() < all.size()) {
            parts.add(part(keyspace, listing, all, kept));
        }
    }

    /** Whether a keyspace's history, which names no main store, is from the removed cluster. */
    private boolean isWrittenWithoutId(
            Candidate history, List<Candidate> all, Set<String> successors) throws IOException {
        if (!history.history().mainId().isEmpty()
                || history.history().start().millis() > chosen.last().millis() + RUNNING_MILLIS) {
            return false;
        }
        for (Candidate other : all) {
            HistoryId owner = other.history().owner();
            if (owner != null
                    && successors.contains(other.history().mainId())
                    && owner.replaces().containsKey(history.history().lastSegment().name())) {
                return true;
            }
        }
        return false;
    }

    /** What {@link #delete} deletes. The first part is that of the store at the URL. */
    public List<Part> parts() {
        return List.copyOf(parts);
    }

    /**
     * The keyspaces that keep the removed cluster's histories, because they have no other backup.
     */
    public List<String> keptKeyspaces() {
        return List.copyOf(keptKeyspaces);
    }

    /** The reasons why the removal may be a mistake. Empty if there is none. */
    public List<String> objections(long nowMillis) throws IOException {
        List<String> reasons = new ArrayList<>();
        if (Math.abs(nowMillis - chosen.last().millis()) < RUNNING_MILLIS) {
            reasons.add(
                    "its cluster has written within the last three minutes, so it may still run");
        }
        if (remaining.stream().allMatch(each -> each.first() == null)) {
            reasons.add("no other history has a complete copy, so nothing could be restored");
        } else if (choice.currentHistories(choice.named(/* name= */ "")).equals(List.of(chosen))) {
            reasons.add("it has the newest state, so a restore would take an older one");
        }
        return reasons;
    }

    /**
     * Deletes the objects. The chosen history goes last, so that its name stays valid until then.
     */
    public void delete() throws IOException {
        for (Part part : parts.reversed()) {
            Archive store =
                    part.keyspace().isEmpty() ? archive : archive.ofKeyspace(part.keyspace());
            for (String segment : part.segments()) {
                store.deleteSegment(segment);
            }
        }
    }
}
