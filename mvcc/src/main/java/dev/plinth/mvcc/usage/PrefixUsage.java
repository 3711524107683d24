package dev.plinth.mvcc.usage;

/**
 * The space that a group of keys takes. Sizes are those of keys and values, without the overhead of
 * the file.
 *
 * @param prefix what the keys begin with; do not change it
 * @param keys number of live keys
 * @param liveBytes size of the live keys with their newest values
 * @param oldRevisions number of replaced values and deletions that no compaction has removed yet
 * @param historyBytes size of these old revisions
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record PrefixUsage(
        byte[] prefix, long keys, long liveBytes, long oldRevisions, long historyBytes) {
    /** Live bytes and history together. */
    public long bytes() {
        return liveBytes + historyBytes;
    }
}
