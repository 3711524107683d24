package dev.plinth.client;

import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteRequest;
import dev.plinth.api.etcdserverpb.MemberPromoteResponse;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveResponse;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateResponse;
import java.util.List;

/**
 * Lists and changes the members of the cluster. Methods block until the response arrives. If a
 * request fails, they throw an {@link EtcdException}.
 */
public final class Cluster {
    private final Calls calls;
    private final CallOptions options;

    Cluster(Calls calls, CallOptions options) {
        this.calls = calls;
        this.options = options;
    }

    /** Returns all members. The read is linearizable. */
    public List<ClusterMember> members() {
        return ClusterMember.of(
                Await.result(
                        calls.call(
                                ClusterGrpc.getMemberListMethod(),
                                MemberListRequest.newBuilder().setLinearizable(true).build(),
                                options,
                                MemberListResponse::getMembersList)));
    }

    /** Adds a voting member. Start the new member after this call. */
    public ClusterMember add(List<String> peerUrls) {
        return add(peerUrls, /* isLearner= */ false);
    }

    /** Adds a learner: a member without a vote. Promote it once it has caught up. */
    public ClusterMember addLearner(List<String> peerUrls) {
        return add(peerUrls, /* isLearner= */ true);
    }

    private ClusterMember add(List<String> peerUrls, boolean isLearner) {
        return ClusterMember.of(
                Await.result(
                        calls.call(
                                ClusterGrpc.getMemberAddMethod(),
                                MemberAddRequest.newBuilder()
                                        .addAllPeerURLs(peerUrls)
                                        .setIsLearner(isLearner)
                                        .build(),
                                options,
                                MemberAddResponse::getMember)));
    }

    /**
     * Removes a member permanently.
     *
     * @return the remaining members
     */
    public List<ClusterMember> remove(long id) {
        return ClusterMember.of(
                Await.result(
                        calls.call(
                                ClusterGrpc.getMemberRemoveMethod(),
                                MemberRemoveRequest.newBuilder().setID(id).build(),
                                options,
                                MemberRemoveResponse::getMembersList)));
    }

    /** Changes the peer URLs of a member. Returns all members. */
    public List<ClusterMember> update(long id, List<String> peerUrls) {
        return ClusterMember.of(
                Await.result(
                        calls.call(
                                ClusterGrpc.getMemberUpdateMethod(),
                                MemberUpdateRequest.newBuilder()
                                        .setID(id)
                                        .addAllPeerURLs(peerUrls)
                                        .build(),
                                options,
                                MemberUpdateResponse::getMembersList)));
    }

    /** Promotes a learner to a voting member. Returns all members. */
    public List<ClusterMember> promote(long id) {
        return ClusterMember.of(
                Await.result(
                        calls.call(
                                ClusterGrpc.getMemberPromoteMethod(),
                                MemberPromoteRequest.newBuilder().setID(id).build(),
                                options,
                                MemberPromoteResponse::getMembersList)));
    }
}
