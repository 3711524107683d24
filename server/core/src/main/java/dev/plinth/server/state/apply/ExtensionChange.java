package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import dev.plinth.server.state.result.RefusedException;

/**
 * Applies a change to an extension's own replicated state, such as the catalog of keyspaces. Alarms
 * and permissions do not restrict it.
 *
 * <p>The log entry for such a change looks like a request for the list of alarms, so etcd and
 * earlier releases of Plinth apply it without any effect. The change is in an extra field of the
 * enclosing {@code InternalRaftRequest}. No client can forge such an entry, because a client's
 * bytes only go into the nested request.
 */
public interface ExtensionChange {
    /**
     * The number of the extra field. It is far from the numbers that etcd uses in {@code
     * InternalRaftRequest}.
     */
    int FIELD = 0x504c;

    /** Applies the change. The apply loop calls this while it applies the entry. */
    void apply(ByteString content) throws RefusedException;

    /** Builds the log entry that carries such a change. */
    static byte[] entry(long requestId, ByteString content) {
        return EntryWriter.encodeExtraField(FIELD, content, requestId);
    }
}
