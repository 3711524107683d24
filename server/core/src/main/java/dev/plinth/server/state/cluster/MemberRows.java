package dev.plinth.server.state.cluster;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.observability.Log;
import java.nio.charset.StandardCharsets;

/**
 * Writes the buckets {@code members} and {@code members_removed}, and the record {@code
 * meta/confState}.
 */
final class MemberRows {
    private static final byte[] REMOVED = utf8("removed");

    private MemberRows() {}

    static void put(Backend backend, ClusterMember member) {
        backend.put(SchemaBucket.MEMBERS, key(member.id()), utf8(MemberJson.write(member)));
    }

    static void remove(Backend backend, long id) {
        backend.delete(SchemaBucket.MEMBERS, key(id));
        backend.put(SchemaBucket.MEMBERS_REMOVED, key(id), REMOVED);
    }

    static void putConfState(Backend backend, ClusterView view) {
        backend.put(
                SchemaBucket.META,
                MetaKeys.confState(),
                utf8(ConfStateJson.write(view.confState())));
    }

    /** Durably gives the database these members, between two entries. */
    static void correct(Backend backend, ClusterView right, Log log) {
        ClusterView stored = Membership.read(backend);
        if (stored.equals(right)) {
            return;
        }
        backend.beginMaintenance();
        try {
            for (long id : stored.members().keySet()) {
                backend.delete(SchemaBucket.MEMBERS, key(id));
            }
            for (long id : right.removedIds()) {
                remove(backend, id);
            }
            for (ClusterMember member : right.list()) {
                put(backend, member);
                backend.delete(SchemaBucket.MEMBERS_REMOVED, key(member.id()));
            }
            putConfState(backend, right);
        } finally {
            backend.endMaintenance();
        }
        backend.forceCommit();
        log.warn(
                "corrected the database's members by raft's snapshot and log",
                "stored-members",
                MemberJson.writeList(stored.list()).strip(),
                "members",
                MemberJson.writeList(right.list()).strip());
    }

    private static byte[] key(long id) {
        return utf8(MemberIds.text(id));
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
