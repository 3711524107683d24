package dev.plinth.lab.torture.history;

import java.util.Locale;
import java.util.NavigableMap;
import org.jspecify.annotations.Nullable;

/**
 * What a recorded call reveals about the contents of the store. A read reveals them at its
 * revision, and a conditional write just before its revision. {@link StoreCheck} compares each
 * observation with the changes that the watchers reported.
 */
public sealed interface Observation {
    /** The key was in exactly this state. */
    record Key(KeyVersion item) implements Observation {
        @Override
        public @Nullable String contradiction(NavigableMap<String, KeyVersion> store) {
            KeyVersion actual = store.getOrDefault(item.key(), KeyVersion.absent(item.key()));
            return actual.equals(item) ? null : "saw " + item + ", but the store had " + actual;
        }
    }

    /** The server said that a comparison failed: the key last changed at another revision. */
    record ChangedSince(String key, long modRevision) implements Observation {
        @Override
        public @Nullable String contradiction(NavigableMap<String, KeyVersion> store) {
            KeyVersion actual = store.getOrDefault(key, KeyVersion.absent(key));
            return actual.modRevision() != modRevision
                    ? null
                    : "the server said that "
                            + key
                            + " had changed since revision "
                            + modRevision
                            + ", which it had not";
        }
    }

    /**
     * A range read of all keys with a prefix has returned items with this count and hash.
     *
     * @param digest the hash of all items, from {@link Observation#digest(Iterable)}
     */
    record Keys(String prefix, int count, long digest) implements Observation {
        @Override
        public @Nullable String contradiction(NavigableMap<String, KeyVersion> store) {
            Iterable<KeyVersion> actual =
                    store.subMap(
                                    prefix,
                                    /* fromInclusive= */ true,
                                    prefix + Character.MAX_VALUE,
                                    /* toInclusive= */ false)
                            .values();
            int found = 0;
            for (KeyVersion _ : actual) {
                found++;
            }
            if (found != count) {
                return String.format(
                        Locale.ROOT,
                        "listed %d keys below %s, but there were %d",
                        count,
                        prefix,
                        found);
            }
            return Observation.digest(actual) == digest
                    ? null
                    : String.format(
                            Locale.ROOT,
                            "listed %d keys below %s, but some of them had changed",
                            count,
                            prefix);
        }
    }

    /** Returns a hash that depends on every field of every item, and on their order. */
    static long digest(Iterable<KeyVersion> items) {
        long digest = 0;
        for (KeyVersion item : items) {
            digest = digest * 0x9E3779B97F4A7C15L + item.hashCode();
            digest = digest * 0x9E3779B97F4A7C15L + item.value() + 31 * item.modRevision();
        }
        return digest;
    }

    /**
     * Compares this observation with the store at that moment. Returns the difference, or null if
     * there is none.
     */
    @Nullable String contradiction(NavigableMap<String, KeyVersion> store);
}
