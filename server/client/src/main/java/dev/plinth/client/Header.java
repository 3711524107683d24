package dev.plinth.client;

import dev.plinth.api.etcdserverpb.ResponseHeader;

/**
 * The header that every response has. It describes the member that sent the response.
 *
 * @param clusterId id of the cluster, uses all 64 bits
 * @param memberId id of the member that responded, uses all 64 bits
 * @param revision revision of the store at the time of the response
 * @param raftTerm the member's current raft term
 */
public record Header(long clusterId, long memberId, long revision, long raftTerm) {
    static Header of(ResponseHeader header) {
        return new Header(
                header.getClusterId(),
                header.getMemberId(),
                header.getRevision(),
                header.getRaftTerm());
    }
}
