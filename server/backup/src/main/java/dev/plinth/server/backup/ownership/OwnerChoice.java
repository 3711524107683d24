package dev.plinth.server.backup.ownership;

import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import dev.plinth.server.state.origin.Origin;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides for a new leader which {@link HistoryId} its cluster has, and which segments (folders) of
 * the backup that cluster has written. The row in the database is not enough, because etcd and
 * older releases skip its entry, their restores copy it, and clones of a data directory share it.
 * So the member's log and its origin can overrule the row. One thread.
 */
public final class OwnerChoice {
    /**
     * What the leader knows once it has caught up with the log.
     *
     * @param cluster the cluster's ID
     * @param stored the row in its database; null if there is none
     * @param mainId for a keyspace, the main store's history ID, or empty if that has none; null
     *     for the main store
     * @param startIndex the log index at which this process began to serve
     * @param end the last entry of its log
     */
    public record Leader(
            String cluster,
            @Nullable HistoryId stored,
            Origin origin,
            @Nullable String mainId,
            OwnLog log,
            long startIndex,
            Moment end) {}

    private final SegmentListing listing;
    private final Succession succession;
    private final List<Segment> newest;
    private final Leader leader;

    /**
     * @param newest the latest segments with the leader's cluster ID or none, newest first. Their
     *     ends must have been read before the leader caught up, so that its log has them if they
     *     are its own
     */
    public OwnerChoice(SegmentListing listing, List<Segment> newest, Leader leader) {
        this.listing = listing;
        this.succession = new Succession(listing);
        this.newest = newest;
        this.leader = leader;
    }

    /**
     * Returns the cluster's history ID. If that differs from the stored one, the leader must send
     * it through the log.
     *
     * @param newId is used if the cluster needs a new ID
     */
    public HistoryId choose(Supplier<String> newId) throws IOException {
        HistoryId known = known();
        if (!known.isDrawn()) {
            return draw(known, newId.get());
        }
        if (hasClone(known)) {
            return draw(known.child(Beginning.CLONED), newId.get());
        }
        return isMainStoreReplaced(known)
                ? draw(known.child(Beginning.FORCED, leader.end().index()), newId.get())
                : known;
    }

    /** The ID that the row, the log and the origin point to. It may still have to be drawn. */
    private HistoryId known() throws IOException {
        HistoryId stored = leader.stored();
        HistoryId known = stored == null ? fromOrigin() : stored;
        if (known.isDrawn() && isOfOtherLog(known)) {
            boolean isRestored = leader.origin().beganOtherwiseThan(originOf(known));
            known = known.child(isRestored ? Beginning.RESTORED : Beginning.FORCED);
        }
        if (known.beginning() == Beginning.FORCED && known.index() == 0) {
            known = known.child(Beginning.FORCED, leader.startIndex());
        }
        boolean mayBeUpgraded = !known.isDrawn() && known.beginning() != Beginning.FORCED;
        // A label that this log has written after the row knows better.
        Segment proved = latestInOwnLog();
        // Without a row or an origin, only the moments can show that the log goes on after a gap.
        Segment own =
                proved == null && stored == null && !newest.isEmpty() && mayContinueNewest(known)
                        ? newest.getFirst()
                        : proved;
        SegmentLabel label = own == null ? null : listing.history(own).ownedLabel();
        HistoryId owner = label == null ? null : label.owner();
        if (label != null && owner != null) {
            if (label.own().index() > known.index() && !isOfOtherLog(owner)) {
                return owner;
            }
            if (stored == null && own == proved) {
                // This member has skipped the row's entry, and has then been forced.
                return owner.child(Beginning.FORCED, leader.startIndex());
            }
        } else if (own != null && mayBeUpgraded) {
            return HistoryId.undrawn(
                    isForeign(newest.getFirst()) ? Beginning.CLONED : Beginning.UPGRADED,
                    listing.history(own).name(),
                    /* index= */ 0,
                    /* revision= */ 0);
        }
        return stored == null && known.beginning() == Beginning.UPGRADED
                ? withoutParent(
                        leader.mainId() == null || !newest.isEmpty()
                                ? Beginning.FOUNDED
                                : Beginning.RESTORED)
                : known;
    }

    /**
     * What the origin says about a cluster without a row. {@code UPGRADED} is only a guess here.
     */
    private HistoryId fromOrigin() {
        Origin origin = leader.origin();
        if (origin.isFounded()) {
            return withoutParent(Beginning.FOUNDED);
        }
        if (origin.isRestored()) {
            return withoutParent(Beginning.RESTORED);
        }
        return withoutParent(origin.isForcedAfterUpgrade() ? Beginning.FORCED : Beginning.UPGRADED);
    }

    private static HistoryId withoutParent(Beginning how) {
        return HistoryId.undrawn(how, /* parent= */ "", /* index= */ 0, /* revision= */ 0);
    }

    private static Origin originOf(HistoryId owner) {
        return Objects.requireNonNullElse(Origin.parse(owner.origin()), Origin.NONE);
    }

    private boolean isOfOtherLog(HistoryId owner) {
        return leader.origin().conflictsWith(originOf(owner));
    }

    /**
     * The segment that reaches furthest in the leader's log; null if the log has no segment's end.
     */
    private @Nullable Segment latestInOwnLog() throws IOException {
        Segment latest = null;
        for (Segment segment : newest) {
            if ((latest == null || segment.endIndex() > latest.endIndex()) && isInOwnLog(segment)) {
                latest = segment;
            }
        }
        return latest;
    }

    private boolean isInOwnLog(Segment segment) throws IOException {
        return leader.log().contains(Objects.requireNonNull(segment.end()));
    }

    /** Whether a segment is known to end with an entry that is not in the leader's log. */
    private boolean isForeign(Segment segment) throws IOException {
        Moment end = Objects.requireNonNull(segment.end());
        return end.index() > leader.end().index() || leader.log().contradicts(end);
    }

    private boolean mayContinueNewest(HistoryId guess) throws IOException {
        HistoryId owner = listing.history(newest.getFirst()).owner();
        boolean hasSameOrigin =
                owner != null
                        && leader.origin().isComplete()
                        && leader.origin().equals(originOf(owner));
        return (guess.beginning() == Beginning.UPGRADED || hasSameOrigin)
                && !isForeign(newest.getFirst());
    }

    /** Whether another log has been stored under this cluster's ID. */
    private boolean hasClone(HistoryId owner) throws IOException {
        for (Segment segment : listing.segments()) {
            if (segment.ownerId().equals(owner.id()) && !segment.mayBelongTo(leader.cluster())) {
                return true;
            }
        }
        SegmentLabel label = newestLabel(owner);
        for (Segment segment : newest) {
            boolean isClaimed =
                    segment.ownerId().equals(owner.id())
                            || (label != null && label.seen().containsKey(segment.name()));
            if (isClaimed && isForeign(segment)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Whether a keyspace has last been backed up by a cluster whose main store had another ID. That
     * cluster may still run, and an idle keyspace would not show it.
     */
    private boolean isMainStoreReplaced(HistoryId owner) {
        SegmentLabel label = newestLabel(owner);
        String mainId = leader.mainId();
        return label != null
                && mainId != null
                && !mainId.isEmpty()
                && !label.mainId().isEmpty()
                && !label.mainId().equals(mainId);
    }

    /** The newest label with this ID; null if there is none. */
    public @Nullable SegmentLabel newestLabel(HistoryId owner) {
        return newest.stream()
                .filter(each -> each.ownerId().equals(owner.id()))
                .findFirst()
                .map(Segment::label)
                .orElse(null);
    }

    /** Gives a record its ID, and notes the histories whose place the cluster takes. */
    private HistoryId draw(HistoryId undrawn, String id) throws IOException {
        List<BackupHistory> all = listing.histories();
        String parent =
                undrawn.parent().isEmpty()
                        ? guessParent(undrawn.beginning(), all)
                        : undrawn.parent();
        // Only a parent tells a restored keyspace from a new one.
        boolean isNewKeyspace =
                leader.mainId() != null
                        && parent.isEmpty()
                        && undrawn.beginning() == Beginning.RESTORED;
        HistoryId child =
                HistoryId.undrawn(
                        isNewKeyspace ? Beginning.FOUNDED : undrawn.beginning(),
                        parent,
                        undrawn.index(),
                        undrawn.revision());
        List<BackupHistory> parents = parents(child, all);
        List<BackupHistory> replaced = new ArrayList<>(parents);
        for (int i = 0; i < replaced.size(); i++) {
            for (BackupHistory other : all) {
                if (!replaced.contains(other)
                        && (succession.replaces(replaced.get(i), other, leader.mainId() != null)
                                || isEarlierWithoutLabel(other, replaced.get(i)))) {
                    replaced.add(other);
                }
            }
        }
        Map<String, Long> endIndexes = new HashMap<>();
        for (BackupHistory each : replaced) {
            endIndexes.put(each.lastSegment().name(), each.end().index());
        }
        return new HistoryId(
                id,
                // An upgraded cluster has written its earlier histories itself.
                child.beginning() == Beginning.UPGRADED ? "" : child.parent(),
                child.beginning(),
                leader.end().index(),
                sharedRevision(child, parents),
                leader.origin().toString(),
                endIndexes);
    }

    /** Release 0.3 has not recorded what its histories replace, so their clocks must tell. */
    private static boolean isEarlierWithoutLabel(BackupHistory history, BackupHistory later)
            throws IOException {
        return history.cluster().isEmpty()
                && later.owner() == null
                && history.end().millis() < later.start().millis();
    }

    /** Finds the parent of a state that had no row, by the cluster ID. Returns empty for none. */
    private String guessParent(Beginning how, List<BackupHistory> all) throws IOException {
        if (how == Beginning.FOUNDED) {
            return "";
        }
        for (BackupHistory history : all.reversed()) {
            if (Lineage.isSame(history.cluster(), leader.cluster())) {
                // A snapshot of a main store with an ID would have had the row. A keyspace's
                // restore drops the row, but only that keyspace has such a cluster ID.
                boolean isUnrelated =
                        how == Beginning.RESTORED
                                && leader.mainId() == null
                                && history.owner() != null;
                return isUnrelated ? "" : history.ownerId();
            }
        }
        return "";
    }

    /** The parent's histories that the cluster replaces. */
    private List<BackupHistory> parents(HistoryId child, List<BackupHistory> all)
            throws IOException {
        Set<Segment> ends = new HashSet<>();
        for (BackupHistory history : all) {
            if (Succession.isParent(history, child)) {
                ends.add(history.lastSegment());
            }
        }
        List<BackupHistory> parents = new ArrayList<>();
        for (BackupHistory history : all) {
            // After a gap, a release up to 0.5.0 begins a history that only its past links to the
            // parent.
            boolean isOfParent =
                    ends.contains(history.lastSegment())
                            || (history.owner() == null
                                    && !Collections.disjoint(succession.past(history), ends));
            // Nobody has said that a clone is to go on in place of the other copy.
            boolean isProved =
                    newest.contains(history.lastSegment()) && isInOwnLog(history.lastSegment());
            if (isOfParent && (child.beginning() != Beginning.CLONED || isProved)) {
                parents.add(history);
            }
        }
        return parents;
    }

    /** The parent's last revision that the cluster has; 0 if that is unknown. */
    private long sharedRevision(HistoryId child, List<BackupHistory> parents) throws IOException {
        boolean isRestoredMain = child.beginning() == Beginning.RESTORED && leader.mainId() == null;
        if (parents.isEmpty() || isRestoredMain || child.revision() > 0) {
            return child.revision();
        }
        if (child.beginning() == Beginning.RESTORED) {
            // A keyspace's restore raises the revision above all that the backup has.
            return leader.end().revision();
        }
        Moment end = parents.getLast().end();
        if (child.beginning() != Beginning.FORCED || leader.log().contains(end)) {
            return end.revision();
        }
        if (end.index() >= child.index()) {
            return leader.log().revisionAt(child.index());
        }
        // The forced start may have committed entries that a later leader had replaced.
        return leader.log().contradicts(end) ? 0 : end.revision();
    }

    /** Those of the newest segments that the cluster with this ID has written, newest first. */
    public List<Segment> ownSegments(HistoryId owner) throws IOException {
        boolean hasLabel = newestLabel(owner) != null;
        Set<Segment> own = new HashSet<>();
        for (Segment segment : newest) {
            if (own.contains(segment)) {
                continue;
            }
            boolean isOwn =
                    segment.ownerId().equals(owner.id())
                            || (segment.ownerId().isEmpty()
                                    && !isForeign(segment)
                                    && isOwnWithoutId(segment, owner, hasLabel));
            if (isOwn) {
                own.addAll(succession.past(segment, owner.id()));
            }
        }
        return newest.stream().filter(own::contains).toList();
    }

    /** Whether an older release has written a segment for this cluster, or its label is lost. */
    private boolean isOwnWithoutId(Segment segment, HistoryId owner, boolean hasLabel)
            throws IOException {
        SegmentLabel label = segment.label();
        if (owner.beginning() == Beginning.UPGRADED
                && (isInOwnLog(segment) || (!hasLabel && segment.equals(newest.getFirst())))) {
            return true;
        }
        if (label == null) {
            return !Ids.isOlder(segment.name(), owner.id()) && isInOwnLog(segment);
        }
        return (label.own().index() > owner.index() && isInOwnLog(segment))
                || succession.past(segment, owner.id()).stream()
                        .anyMatch(each -> each.ownerId().equals(owner.id()));
    }
}
