package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.backup.ownership.OwnLog;
import dev.plinth.server.backup.ownership.Succession;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * A history in a running cluster's backup that another cluster has written. It never expires, so
 * the status lists it. It stands for the earlier histories of that other cluster too.
 *
 * @param name the name for {@code --history}
 * @param revision the revision at which it ends
 * @param time the time at which it ends
 * @param effect says what the history means for this cluster
 */
public record OtherHistory(
        String name, Relation relation, long revision, String time, String effect) {
    /** What a history is to the running cluster. */
    public enum Relation {
        /** A restore passes over it. */
        EARLIER,
        /** A forced start has replaced it, and has lost some of its writes. */
        AHEAD,
        /** A restore without {@code --history} fails because of it, or takes it. */
        COMPETING
    }

    /**
     * Lists the other histories, oldest first.
     *
     * @param own the segment to which the cluster writes. Its label must name an owner
     * @param log tells the late uploads of a deposed leader from those of a clone
     */
    public static List<OtherHistory> list(SegmentListing listing, Segment own, OwnLog log)
            throws IOException {
        SegmentLabel label = Objects.requireNonNull(own.label());
        HistoryId owner = Objects.requireNonNull(label.owner());
        Succession succession = new Succession(listing);
        HistoryChoice choice = new HistoryChoice(listing);
        List<Candidate> all = choice.named(/* name= */ "");
        if (label.main() != null) {
            choice.restrictToKeyspace(label.cluster());
        }
        List<Candidate> current = choice.currentHistories(choice.named(/* name= */ ""));
        Set<Segment> covered = new HashSet<>(succession.past(own, owner.id()));
        List<OtherHistory> others = new ArrayList<>();
        for (Candidate each : all.reversed()) {
            BackupHistory history = each.history();
            boolean isOwn =
                    (mayBeOf(history, owner) && log.contains(each.last()))
                            || Succession.isEarlierGroup(history, label);
            if (!isOwn && !covered.contains(history.lastSegment())) {
                covered.addAll(succession.past(history));
                others.addFirst(describe(each, owner, current.contains(each)));
            }
        }
        return others;
    }

    /** An upgraded cluster's earlier leaders, of releases up to 0.5.0, have named no owner. */
    private static boolean mayBeOf(BackupHistory history, HistoryId owner) throws IOException {
        return history.ownerId().equals(owner.id())
                || (history.owner() == null && owner.beginning() == Beginning.UPGRADED);
    }

    private static OtherHistory describe(Candidate other, HistoryId own, boolean isCurrent)
            throws IOException {
        String loss = Succession.describeLoss(own, other.history());
        Relation relation = Relation.EARLIER;
        String effect = "a restore passes over it";
        if (isCurrent) {
            relation = Relation.COMPETING;
            effect =
                    (own.beginning() == Beginning.FOUNDED
                                    ? "it may have the data of a lost cluster, and this one was not restored from it"
                                    : "it may have writes that this cluster lacks")
                            + ". A restore needs --history";
        } else if (loss != null) {
            boolean isForced = own.beginning() == Beginning.FORCED;
            relation = isForced ? Relation.AHEAD : Relation.EARLIER;
            effect =
                    "since its "
                            + (isForced ? "forced start" : "restore")
                            + ", this cluster "
                            + loss
                            + " of that history";
        }
        return new OtherHistory(
                other.name(), relation, other.last().revision(), other.last().time(), effect);
    }

    @Override
    public String toString() {
        return name + " ends with revision " + revision + " at " + time + "; " + effect;
    }
}
