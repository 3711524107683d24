package dev.plinth.server.sim.files;

import static java.util.Objects.requireNonNull;

import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;

/** Messages as etcd sends them, where their content ends up in the receiver's files. */
public final class EtcdMessages {
    private EtcdMessages() {}

    /**
     * A snapshot message that announces raft's index, although its database may be newer. It always
     * has the sender's V2 store, which etcd 3.6 and older later read from the snapshot file.
     */
    public static Message older(Message ofRaft, Message merged) {
        Snapshot snapshot =
                new Snapshot(
                        requireNonNull(merged.snapshot()).data(),
                        requireNonNull(ofRaft.snapshot()).metadata());
        return ofRaft.toBuilder().snapshot(snapshot).build();
    }
}
