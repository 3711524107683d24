package dev.plinth.server.replication.peer.http;

import dev.plinth.raft.WireForm;
import dev.plinth.server.state.origin.Origin;
import java.util.List;
import java.util.function.Supplier;

/**
 * This member's identity towards the others.
 *
 * @param memberId its id
 * @param clusterId its cluster's id
 * @param release the version that it announces, such as {@code 3.7.1}
 * @param wireForm which release's encoding it uses for messages
 * @param peerUrls its URLs; they may change while it is running
 * @param origin the origin of its log, which may become known while it is running
 */
public record PeerIdentity(
        long memberId,
        long clusterId,
        String release,
        WireForm wireForm,
        Supplier<List<String>> peerUrls,
        Supplier<Origin> origin) {
    /** The identity of a member that has no origin, such as a replica of a keyspace. */
    public PeerIdentity(
            long memberId,
            long clusterId,
            String release,
            WireForm wireForm,
            Supplier<List<String>> peerUrls) {
        this(memberId, clusterId, release, wireForm, peerUrls, () -> Origin.NONE);
    }
}
