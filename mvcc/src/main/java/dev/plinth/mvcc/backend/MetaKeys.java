package dev.plinth.mvcc.backend;

import static java.nio.charset.StandardCharsets.US_ASCII;

/** The keys of bucket {@code meta} in etcd's database file. Each method returns a new array. */
public final class MetaKeys {
    private MetaKeys() {}

    /** Index of the last applied raft entry, u64 big-endian. */
    public static byte[] consistentIndex() {
        return bytes("consistent_index");
    }

    /** Term of the last applied raft entry, u64 big-endian. */
    public static byte[] term() {
        return bytes("term");
    }

    /** raft's ConfState as JSON. */
    public static byte[] confState() {
        return bytes("confState");
    }

    /** Revision of the last finished compaction. */
    public static byte[] finishedCompactRevision() {
        return bytes("finishedCompactRev");
    }

    /** Revision of the last accepted compaction. */
    public static byte[] scheduledCompactRevision() {
        return bytes("scheduledCompactRev");
    }

    /** The schema version as ASCII {@code major.minor.0}; missing in files of etcd 3.5. */
    public static byte[] storageVersion() {
        return bytes("storageVersion");
    }

    private static byte[] bytes(String name) {
        return name.getBytes(US_ASCII);
    }
}
