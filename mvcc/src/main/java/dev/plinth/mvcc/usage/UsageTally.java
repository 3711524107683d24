package dev.plinth.mvcc.usage;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * Sums up the space of stored revisions per group of keys ({@link PrefixLevels}), in bounded
 * memory, to show which prefixes fill a database. Only one thread may use it.
 *
 * <p>If there are more than {@value #GROUPS_MAX} groups, a first pass only finds the large ones,
 * with the heavy-hitters algorithm of Misra and Gries, and a second pass counts those. So every
 * figure is exact, and every group whose share of all bytes exceeds 2 / {@value #GROUPS_MAX} is
 * found.
 */
public final class UsageTally {
    /** How many groups are in memory at a time. */
    public static final int GROUPS_MAX = 16_384;

    /**
     * The source of the stored revisions.
     *
     * @param <X> how reading fails
     */
    @FunctionalInterface
    public interface Scan<X extends Exception> {
        /** Passes all revisions to {@link UsageTally#add}. A second call passes the same ones. */
        void into(UsageTally tally) throws X;
    }

    private static final class Sums {
        long keys;
        long liveBytes;
        long oldRevisions;
        long historyBytes;

        /** The bytes, minus what {@link #dropSmallerHalf} has taken from all groups. */
        long weight;

        void add(long bytes, boolean isLive) {
            weight += bytes;
            if (isLive) {
                keys++;
                liveBytes += bytes;
            } else {
                oldRevisions++;
                historyBytes += bytes;
            }
        }

        PrefixUsage toUsage(byte[] prefix) {
            return new PrefixUsage(prefix, keys, liveBytes, oldRevisions, historyBytes);
        }
    }

    private final PrefixLevels levels;
    private final Map<ByteKey, Sums> groups = new HashMap<>();
    private Sums total = new Sums();

    /** Whether the first pass has dropped groups, so that its sums may be incomplete. */
    private boolean hasDroppedGroups;

    private boolean isSecondPass;

    private UsageTally(PrefixLevels levels) {
        this.levels = levels;
    }

    /**
     * Measures what a scan reads.
     *
     * @param limit how many groups to name at most
     * @param revision the revision that the scan reads
     */
    public static <X extends Exception> Usage of(
            PrefixLevels levels, int limit, long revision, Scan<X> scan) throws X {
        UsageTally tally = new UsageTally(levels);
        scan.into(tally);
        if (tally.hasDroppedGroups) {
            tally.isSecondPass = true;
            tally.total = new Sums();
            tally.groups.replaceAll((_, _) -> new Sums());
            scan.into(tally);
        }
        return tally.result(limit, revision);
    }

    /** Whether {@link #add} counts this key. A scan can skip the others. */
    public boolean wants(byte[] key) {
        // A restore with --bump-revision stores an entry with an empty key. Skip it.
        return key.length > 0 && levels.covers(key);
    }

    /**
     * Counts a stored revision of a key.
     *
     * @param valueBytes 0 for a deletion
     * @param isLive whether this is the key's present value
     */
    public void add(byte[] key, int valueBytes, boolean isLive) {
        if (!wants(key)) {
            return;
        }
        long bytes = (long) key.length + valueBytes;
        total.add(bytes, isLive);
        ByteKey name = new ByteKey(levels.groupOf(key));
        Sums group = groups.get(name);
        if (group == null) {
            if (isSecondPass) {
                return;
            }
            if (groups.size() == GROUPS_MAX) {
                dropSmallerHalf();
            }
            group = new Sums();
            groups.put(name, group);
        }
        group.add(bytes, isLive);
    }

    /**
     * Makes room as Misra and Gries do: subtracts the median weight from all groups, and drops
     * those with no weight left.
     */
    private void dropSmallerHalf() {
        long[] weights = groups.values().stream().mapToLong(sums -> sums.weight).sorted().toArray();
        long median = weights[weights.length / 2];
        groups.values().forEach(sums -> sums.weight -= median);
        groups.values().removeIf(sums -> sums.weight <= 0);
        hasDroppedGroups = true;
    }

    private Usage result(int limit, long revision) {
        List<PrefixUsage> largest =
                groups.entrySet().stream()
                        .map(group -> group.getValue().toUsage(group.getKey().bytes()))
                        .sorted(
                                Comparator.comparingLong(PrefixUsage::bytes)
                                        .reversed()
                                        .thenComparing(
                                                PrefixUsage::prefix, Arrays::compareUnsigned))
                        .limit(limit)
                        .toList();
        byte[] emptyPrefix = new byte[0];
        PrefixUsage rest =
                new PrefixUsage(
                        emptyPrefix,
                        total.keys - sum(largest, PrefixUsage::keys),
                        total.liveBytes - sum(largest, PrefixUsage::liveBytes),
                        total.oldRevisions - sum(largest, PrefixUsage::oldRevisions),
                        total.historyBytes - sum(largest, PrefixUsage::historyBytes));
        return new Usage(revision, largest, rest, total.toUsage(emptyPrefix));
    }

    private static long sum(List<PrefixUsage> groups, ToLongFunction<PrefixUsage> figure) {
        return groups.stream().mapToLong(figure).sum();
    }
}
