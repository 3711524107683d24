package dev.plinth.lab.torture.history;

import dev.plinth.client.KeyValue;
import java.util.Locale;

/**
 * The state of a key at some revision, as the history of a torture round records it. It is etcd's
 * {@code KeyValue}, with a number in place of the value.
 *
 * @param value the number that identifies the value (see {@link NumberedValues}); 0 if the key does
 *     not exist
 * @param createRevision 0 if the key does not exist
 * @param modRevision revision of the last change, which may be a deletion; 0 if there was none, or
 *     it is unknown
 * @param version 0 if the key does not exist
 * @param lease 0 for none
 */
public record KeyVersion(
        String key, long value, long createRevision, long modRevision, long version, long lease) {

    public static KeyVersion of(KeyValue item) {
        return new KeyVersion(
                LongKeys.name(item.key()),
                NumberedValues.numberOf(item.value()),
                item.createRevision(),
                item.modRevision(),
                item.version(),
                item.lease());
    }

    /** A key that does not exist. */
    public static KeyVersion absent(String key) {
        return new KeyVersion(
                key,
                /* value= */ 0,
                /* createRevision= */ 0,
                /* modRevision= */ 0,
                /* version= */ 0,
                /* lease= */ 0);
    }

    public static KeyVersion deletion(String key, long revision) {
        return new KeyVersion(
                key,
                /* value= */ 0,
                /* createRevision= */ 0,
                /* modRevision= */ revision,
                /* version= */ 0,
                /* lease= */ 0);
    }

    /** The state after another write. */
    public KeyVersion afterPut(long newValue, long revision, long newLease) {
        long created = exists() ? createRevision : revision;
        return new KeyVersion(key, newValue, created, revision, version + 1, newLease);
    }

    public boolean exists() {
        return version != 0;
    }

    @Override
    public String toString() {
        if (!exists()) {
            return modRevision == 0 ? key + " absent" : key + " deleted at " + modRevision;
        }
        return String.format(
                Locale.ROOT,
                "%s = #%d (revision %d, version %d, created %d%s)",
                key,
                value,
                modRevision,
                version,
                createRevision,
                lease == 0 ? "" : ", lease %016x".formatted(lease));
    }
}
