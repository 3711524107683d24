package dev.plinth.server.backup.ownership;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.backup.archive.Segment;
import dev.plinth.server.backup.archive.SegmentListing;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a member without a key from adding unencrypted objects to its cluster's encrypted backup.
 * The key of an unrelated cluster at the same URL does not count. Any thread.
 */
public final class KeyRequirement {
    /** A segment that has shown the need for a key; null if there is none. */
    private volatile @Nullable String encrypted;

    /**
     * Fails if the cluster's backup is encrypted, or that of the cluster which it came from.
     *
     * @param archive has no key
     * @param stored the cluster's history ID; null if it has none
     */
    public void check(Archive archive, String cluster, @Nullable HistoryId stored)
            throws IOException {
        List<String> names = archive.segments();
        // An empty directory may be the mount point of the volume with the encrypted backup.
        if (!names.isEmpty()) {
            encrypted =
                    names.stream().anyMatch(Ids::isEncrypted)
                            ? findEncrypted(SegmentListing.ofReadable(archive), cluster, stored)
                            : null;
        }
        String found = encrypted;
        if (found != null) {
            throw new IOException(
                    "the backup is encrypted ("
                            + found
                            + "), but this member has no --backup-key-file, so it stores nothing. To"
                            + " turn encryption off, use another --backup-url");
        }
    }

    private static @Nullable String findEncrypted(
            SegmentListing listing, String cluster, @Nullable HistoryId stored) throws IOException {
        Segment newestOwn = null;
        boolean knowsSource = stored != null && stored.beginning() == Beginning.UPGRADED;
        for (Segment segment : listing.segments()) {
            if (stored != null && stored.isDrawn() && segment.ownerId().equals(stored.id())) {
                newestOwn = segment;
            }
            knowsSource |= stored != null && Succession.isParent(listing.history(segment), stored);
        }
        for (Segment segment : listing.segments().reversed()) {
            if (!Ids.isEncrypted(segment.name())) {
                continue;
            }
            BackupHistory history = listing.history(segment);
            // The cluster ID is only a guess, because the same flags give the same one.
            boolean isLikelyOwn =
                    Lineage.isSame(history.cluster(), cluster)
                            && !(knowsSource && history.owner() != null);
            boolean counts =
                    newestOwn == null
                            ? segment.label() == null
                                    || isLikelyOwn
                                    || (stored != null && Succession.isParent(history, stored))
                            : segment.ownerId().equals(newestOwn.ownerId())
                                    || mayFollow(segment, newestOwn, cluster);
            if (counts) {
                return segment.name();
            }
        }
        return null;
    }

    /** Whether a segment without an owner may be a later one of the same cluster. */
    private static boolean mayFollow(Segment segment, Segment own, String cluster) {
        return segment.ownerId().isEmpty()
                && segment.mayBelongTo(cluster)
                && (segment.label() == null
                        ? !Ids.isOlder(segment.name(), own.name())
                        : segment.number() >= own.number());
    }
}
