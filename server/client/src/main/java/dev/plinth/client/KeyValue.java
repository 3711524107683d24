package dev.plinth.client;

/**
 * A key and its value at some revision. If the key was deleted at that revision, only {@code key}
 * and {@code modRevision} are set; the value is empty and the other numbers are 0.
 *
 * @param key never empty
 * @param value may be empty
 * @param createRevision revision at which the key was created
 * @param modRevision revision of the last change
 * @param version number of writes since the key was created, starting with 1
 * @param lease id of the attached lease; 0 for none
 */
public record KeyValue(
        Bytes key, Bytes value, long createRevision, long modRevision, long version, long lease) {
    /**
     * Converts a key and value from the server, and removes the namespace's prefix from the key.
     */
    static KeyValue of(dev.plinth.api.mvccpb.KeyValue item, Namespace namespace) {
        return new KeyValue(
                namespace.strip(item.getKey()),
                Bytes.of(item.getValue()),
                item.getCreateRevision(),
                item.getModRevision(),
                item.getVersion(),
                item.getLease());
    }
}
