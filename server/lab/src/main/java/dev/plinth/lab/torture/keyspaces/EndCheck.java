package dev.plinth.lab.torture.keyspaces;

import dev.plinth.client.Bytes;
import dev.plinth.client.Header;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.lab.torture.cluster.ActiveKeyspace;
import dev.plinth.lab.torture.cluster.Eventually;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.history.StoreCheck;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks at the end of a torture round that a keyspace has the cluster's members, accepts a write
 * at each of them, and has the same hash on all.
 */
record EndCheck(ActiveKeyspace keyspace) {
    private static final Bytes KEY = Bytes.of(StoreCheck.UNRECORDED_PREFIX + "end");

    /** Returns what is wrong, or null if all is well. All faults must be over. */
    @Nullable String run() throws InterruptedException {
        String replicaProblem = keyspace.awaitAllReplicas();
        if (replicaProblem != null) {
            return replicaProblem;
        }
        String problem = Eventually.awaitNoProblem(this::writeAndCompare);
        return problem == null ? null : "keyspace " + keyspace.name() + ": " + problem;
    }

    private @Nullable String writeAndCompare() {
        long revision = 0;
        for (TortureMember member : keyspace.members()) {
            try (PlinthClient client = member.newClient(keyspace.port())) {
                Header header = client.kv().put(KEY, Bytes.EMPTY).header();
                String id = MemberIds.text(header.clusterId());
                if (!id.equals(keyspace.entry().id())) {
                    return "%s serves %s at its port".formatted(member, id);
                }
                revision = header.revision();
            }
        }
        List<String> hashes = new ArrayList<>();
        for (TortureMember member : keyspace.members()) {
            try (PlinthClient client = member.newClient(keyspace.port())) {
                // Once this linearizable read returns, the member has applied the revision.
                var _ = client.kv().range(Range.key(KEY));
                hashes.add(Integer.toUnsignedString(client.maintenance().hash(revision)));
            }
        }
        return hashes.stream().distinct().count() == 1
                ? null
                : "hashes at revision %s: %s".formatted(revision, hashes);
    }
}
