package dev.plinth.lab.torture.keyspaces;

import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.history.StoreCheck;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Tracks what a torture test expects to find in a {@link Tenant}'s keyspace. The keyspace must
 * contain each write that was acknowledged or read. It may contain each write that was sent. Each
 * write has its own number and key, so a write that takes effect late overwrites no other.
 */
final class ExpectedContents {
    private final Set<Long> requiredWrites = new TreeSet<>();
    private final Set<Long> allowedWrites = new TreeSet<>();

    /** The lowest revision that the keyspace may have now. */
    private long revisionMin;

    static String key(long number) {
        return "value/" + number;
    }

    /** Returns a copy, which is what a snapshot taken now contains. */
    ExpectedContents copy() {
        ExpectedContents copy = new ExpectedContents();
        copy.requiredWrites.addAll(requiredWrites);
        copy.allowedWrites.addAll(allowedWrites);
        copy.revisionMin = revisionMin;
        return copy;
    }

    /**
     * Returns the expected contents after a snapshot with these contents has been restored over a
     * keyspace with the {@code former} ones. The restore must raise the revision above both.
     */
    ExpectedContents restoredOver(ExpectedContents former) {
        ExpectedContents copy = copy();
        copy.revisionMin = Math.max(revisionMin, former.revisionMin) + 1;
        return copy;
    }

    /** Notes that a write is about to be sent, so the keyspace may contain it from now on. */
    void recordSent(long number) {
        allowedWrites.add(number);
    }

    /** Notes that a write was acknowledged, so the keyspace must contain it from now on. */
    void recordAcknowledged(long number, long atRevision) {
        requiredWrites.add(number);
        revisionMin = Math.max(revisionMin, atRevision);
    }

    /**
     * Checks a linearizable read of all keys. Returns what is wrong with it, or null. After a
     * correct read, all writes that it has seen are required from now on.
     */
    @Nullable String checkAndRecordRead(long atRevision, List<KeyVersion> items) {
        Set<Long> seen = new TreeSet<>();
        for (KeyVersion item : items) {
            if (item.key().startsWith(StoreCheck.UNRECORDED_PREFIX)) {
                continue;
            }
            if (!allowedWrites.contains(item.value()) || !item.key().equals(key(item.value()))) {
                return "nobody wrote this to it: " + item;
            }
            seen.add(item.value());
        }
        List<Long> lost = requiredWrites.stream().filter(each -> !seen.contains(each)).toList();
        if (!lost.isEmpty()) {
            return "it has lost the writes " + lost;
        }
        if (atRevision < revisionMin) {
            return "its revision is %s, and should be at least %s"
                    .formatted(atRevision, revisionMin);
        }
        requiredWrites.addAll(seen);
        revisionMin = atRevision;
        return null;
    }
}
