package dev.plinth.lab.torture;

import dev.plinth.client.KeyValue;
import java.util.Locale;

/**
 * The state of a key at some revision.
 *
 * @param value number of the value, see {@link Values}; 0 if the key does not exist
 * @param createRevision 0 if the key does not exist
 * @param modRevision revision of the last change, which may be a deletion; 0 if there was none, or
 *     it is unknown
 * @param version 0 if the key does not exist
 * @param lease 0 for none
 */
record Item(
        String key, long value, long createRevision, long modRevision, long version, long lease) {

    static Item of(KeyValue item) {
        return new Item(
                item.key().utf8(),
                Values.number(item.value()),
                item.createRevision(),
                item.modRevision(),
                item.version(),
                item.lease());
    }

    /** A key that does not exist. */
    static Item absent(String key) {
        return new Item(key, 0, 0, 0, 0, 0);
    }

    /** A key that was deleted at a revision. */
    static Item deletion(String key, long revision) {
        return new Item(key, 0, 0, revision, 0, 0);
    }

    /** The state after another write. */
    Item written(long newValue, long revision, long newLease) {
        long created = exists() ? createRevision : revision;
        return new Item(key, newValue, created, revision, version + 1, newLease);
    }

    boolean exists() {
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
