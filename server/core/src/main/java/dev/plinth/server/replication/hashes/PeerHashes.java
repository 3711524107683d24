package dev.plinth.server.replication.hashes;

import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Asks all other members for the hashes of their keys. Blocks. */
public final class PeerHashes {
    /** Asks one member over the network. */
    public interface HashClient {
        /** The hash at the revision; null if the member has none or cannot be reached. */
        @Nullable MemberHash hash(ClusterMember other, long revision) throws InterruptedException;
    }

    private final LocalMember member;
    private final HashClient client;

    /**
     * @param member this member, which knows the others
     * @param client asks one of them
     */
    public PeerHashes(LocalMember member, HashClient client) {
        this.member = member;
        this.client = client;
    }

    /**
     * Asks the other members one after another for their hash at the revision. Leaves out those
     * that give none.
     */
    List<MemberHash> fetchAt(long revision) throws InterruptedException {
        List<MemberHash> hashes = new ArrayList<>();
        for (ClusterMember other : member.members()) {
            if (other.id() == member.memberId()) {
                continue;
            }
            MemberHash response = client.hash(other, revision);
            if (response != null) {
                hashes.add(response);
            }
        }
        return hashes;
    }

    int othersCount() {
        return member.members().size() - 1;
    }
}
