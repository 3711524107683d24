package dev.plinth.server.state.cluster;

import java.util.List;

/**
 * A member of the cluster.
 *
 * @param id member id, an unsigned 64-bit number
 * @param name empty until the member has published it
 * @param peerUrls its URLs for other members
 * @param clientUrls its URLs for clients; empty until the member has published them
 */
public record ClusterMember(
        long id, String name, List<String> peerUrls, List<String> clientUrls, boolean isLearner) {

    public ClusterMember {
        peerUrls = List.copyOf(peerUrls);
        clientUrls = List.copyOf(clientUrls);
    }

    /** Whether the member has started, and has told the cluster its client URLs. */
    public boolean hasPublished() {
        return !clientUrls.isEmpty();
    }

    ClusterMember withRole(boolean isLearner) {
        return new ClusterMember(id, name, peerUrls, clientUrls, isLearner);
    }

    ClusterMember withPeerUrls(List<String> urls) {
        return new ClusterMember(id, name, urls, clientUrls, isLearner);
    }

    ClusterMember withAttributes(String newName, List<String> urls) {
        return new ClusterMember(id, newName, peerUrls, urls, isLearner);
    }
}
