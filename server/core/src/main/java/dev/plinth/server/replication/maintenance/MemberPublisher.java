package dev.plinth.server.replication.maintenance;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.membershippb.Attributes;
import dev.plinth.api.membershippb.ClusterMemberAttrSetRequest;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.text.GoDuration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Publishes this member's name and client URLs to the cluster through the log, and retries until it
 * succeeds. The member serves clients once that is done and the cluster has a version, without
 * which all their calls would fail. Only one thread calls {@link #tryPublish}, periodically; each
 * call is a <em>turn</em>.
 */
public final class MemberPublisher {
    private final LocalMember member;
    private final InternalProposer proposer;
    private final String name;
    private final List<String> clientUrls;
    private final long requestTimeoutNanos;
    private final Runnable onReady;
    private final Log log;
    private volatile boolean isPublishing;
    private volatile boolean isPublished;
    private boolean isReady;

    /**
     * @param requestTimeoutNanos the request timeout, used only in log lines: {@code member} fails
     *     the proposal after this time, and the next turn tries again
     * @param onReady runs once, in a turn, when the cluster knows the member and clients can be
     *     served
     */
    public MemberPublisher(
            LocalMember member,
            String name,
            List<String> clientUrls,
            long requestTimeoutNanos,
            Runnable onReady,
            Log log) {
        this.member = member;
        this.proposer = new InternalProposer(member);
        this.name = name;
        this.clientUrls = List.copyOf(clientUrls);
        this.requestTimeoutNanos = requestTimeoutNanos;
        this.onReady = onReady;
        this.log = log;
    }

    /**
     * Proposes the member's attributes, which are its name and client URLs, unless that is already
     * done or in progress, or there is no leader. Returns true once clients can be served.
     */
    public boolean tryPublish() {
        // A member with a damaged page cannot propose its attributes, but can still serve reads.
        if (isPublished || member.damage() != null) {
            reportWhenServable();
        } else if (!isPublishing && member.leaderId() != 0) {
            publish();
        }
        return isReady;
    }

    private void reportWhenServable() {
        if (!isReady && member.clusterVersion() != null) {
            isReady = true;
            onReady.run();
        }
    }

    private void publish() {
        isPublishing = true;
        ClusterMemberAttrSetRequest request =
                ClusterMemberAttrSetRequest.newBuilder()
                        .setMemberID(member.memberId())
                        .setMemberAttributes(
                                Attributes.newBuilder().setName(name).addAllClientUrls(clientUrls))
                        .build();
        proposer.propose(
                InternalRaftRequest.CLUSTER_MEMBER_ATTR_SET_FIELD_NUMBER,
                request,
                this::onProposalResult);
        member.readBarrier(new CheckAttributesAfterBarrier());
    }

    /**
     * Counts the attributes as published if the member list has them after a read barrier. This is
     * needed because a member that is behind may receive its own entry as part of a leader's
     * snapshot. Its proposal then gets no result, and under constant writes, that can happen with
     * every attempt.
     */
    private final class CheckAttributesAfterBarrier implements BarrierCallback {
        @Override
        public void passed() {
            for (ClusterMember known : member.members()) {
                if (known.id() == member.memberId()
                        && known.name().equals(name)
                        && known.clientUrls().equals(clientUrls)) {
                    isPublished = true;
                }
            }
        }

        /** Does nothing: if the proposal fails too, the next turn tries both again. */
        @Override
        public void failed(RefusedException reason) {}
    }

    private void onProposalResult(@Nullable RefusedException refusal) {
        Log memberLog =
                log.with(
                        "local-member-id",
                        MemberIds.text(member.memberId()),
                        "local-member-attributes",
                        attributes());
        if (refusal != null) {
            isPublishing = false;
            if (isPublished) {
                return;
            }
            memberLog.warn(
                    "failed to publish local member to cluster through raft",
                    "publish-timeout",
                    GoDuration.format(requestTimeoutNanos),
                    "error",
                    refusal.error().toString());
            return;
        }
        memberLog.info(
                "published local member to cluster through raft",
                "cluster-id",
                MemberIds.text(member.clusterId()),
                "publish-timeout",
                GoDuration.format(requestTimeoutNanos));
        isPublished = true;
    }

    /** Formats the attributes for log lines, as Go prints a struct. */
    private String attributes() {
        return "{Name:" + name + " ClientURLs:[" + String.join(" ", clientUrls) + "]}";
    }
}
