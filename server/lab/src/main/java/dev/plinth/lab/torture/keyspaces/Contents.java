package dev.plinth.lab.torture.keyspaces;

import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.history.StoreCheck;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The writes that a {@link Tenant}'s keyspace must contain, because they were acknowledged or read,
 * and those that it may contain, because they were sent. Each write has its own number and key, so
 * a write that takes effect late overwrites no other.
 */
final class Contents {
    private final Set<Long> certain = new TreeSet<>();
    private final Set<Long> possible = new TreeSet<>();

    /** The lowest revision that the keyspace may have now. */
    private long revision;

    static String key(long number) {
        return "value/" + number;
    }

    /** Returns a copy, which is what a snapshot taken now contains. */
    Contents copy() {
        Contents copy = new Contents();
        copy.certain.addAll(certain);
        copy.possible.addAll(possible);
        copy.revision = revision;
        return copy;
    }

    /**
     * Returns the expected contents after a snapshot with these contents has been restored over a
     * keyspace with the {@code former} ones. The restore must raise the revision above both.
     */
    Contents replacing(Contents former) {
        Contents copy = copy();
        copy.revision = Math.max(revision, former.revision) + 1;
        return copy;
    }

    /** Notes that a write is about to be sent, so the keyspace may contain it from now on. */
    void sending(long number) {
        possible.add(number);
    }

    /** Notes that a write was acknowledged, so the keyspace must contain it from now on. */
    void acknowledged(long number, long atRevision) {
        certain.add(number);
        revision = Math.max(revision, atRevision);
    }

    /**
     * Checks a linearizable read of all keys, and returns what is wrong with it. If nothing is, it
     * returns null, and expects from now on all writes that the read has seen.
     */
    @Nullable String contradiction(long atRevision, List<KeyVersion> items) {
        Set<Long> seen = new TreeSet<>();
        for (KeyVersion item : items) {
            if (item.key().startsWith(StoreCheck.UNRECORDED)) {
                continue;
            }
            if (!possible.contains(item.value()) || !item.key().equals(key(item.value()))) {
                return "nobody wrote this to it: " + item;
            }
            seen.add(item.value());
        }
        List<Long> lost = certain.stream().filter(each -> !seen.contains(each)).toList();
        if (!lost.isEmpty()) {
            return "it has lost the writes " + lost;
        }
        if (atRevision < revision) {
            return "its revision is %s, and should be at least %s".formatted(atRevision, revision);
        }
        certain.addAll(seen);
        revision = atRevision;
        return null;
    }
}
