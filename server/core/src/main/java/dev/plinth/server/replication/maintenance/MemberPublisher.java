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
 * succeeds. After that, clients are served. In a new cluster, they are served once the cluster has
 * a version, because before that, all their calls would fail. Only one thread calls {@link #turn}.
 */
public final class MemberPublisher {
    private final LocalMember member;
    private final InternalProposer proposals;
    private final String name;
    private final List<String> clientUrls;
    private final long retryNanos;
    private final Runnable announced;
    private final Log log;
    private volatile boolean isUnderWay;
    private volatile boolean isPublished;
    private boolean isDone;

    /**
     * @param retryNanos the request timeout, used only in log lines: {@code member} fails the
     *     proposal after this time, and the next turn tries again
     * @param announced runs once, in a turn, when the cluster knows the member and clients can be
     *     served
     */
    public MemberPublisher(
            LocalMember member,
            String name,
            List<String> clientUrls,
            long retryNanos,
            Runnable announced,
            Log log) {
        this.member = member;
        this.proposals = new InternalProposer(member);
        this.name = name;
        this.clientUrls = List.copyOf(clientUrls);
        this.retryNanos = retryNanos;
        this.announced = announced;
        this.log = log;
    }

    /**
     * Proposes the member's attributes, which are its name and client URLs, unless that is already
     * done or in progress, or there is no leader. Returns true once clients can be served.
     */
    public boolean turn() {
        // A member with a damaged page cannot propose its attributes, but can still serve reads.
        if (isPublished || member.damage() != null) {
            reportWhenServable();
        } else if (!isUnderWay && member.leaderId() != 0) {
            publish();
        }
        return isDone;
    }

    private void reportWhenServable() {
        if (!isDone && member.clusterVersion() != null) {
            isDone = true;
            announced.run();
        }
    }

    private void publish() {
        isUnderWay = true;
        ClusterMemberAttrSetRequest request =
                ClusterMemberAttrSetRequest.newBuilder()
                        .setMemberID(member.memberId())
                        .setMemberAttributes(
                                Attributes.newBuilder().setName(name).addAllClientUrls(clientUrls))
                        .build();
        proposals.propose(
                InternalRaftRequest.CLUSTER_MEMBER_ATTR_SET_FIELD_NUMBER, request, this::ended);
        member.readBarrier(new UpToDate());
    }

    /**
     * A member that is behind may receive its own entry as part of a leader's snapshot. It then
     * never gets a result, and under constant writes, this can happen with every attempt. So it is
     * also sufficient if the member is up to date and finds the right attributes in the cluster.
     */
    private final class UpToDate implements BarrierCallback {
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

    private void ended(@Nullable RefusedException refusal) {
        Log own =
                log.with(
                        "local-member-id",
                        MemberIds.text(member.memberId()),
                        "local-member-attributes",
                        attributes());
        if (refusal != null) {
            isUnderWay = false;
            if (isPublished) {
                return;
            }
            own.warn(
                    "failed to publish local member to cluster through raft",
                    "publish-timeout",
                    GoDuration.format(retryNanos),
                    "error",
                    refusal.error().toString());
            return;
        }
        own.info(
                "published local member to cluster through raft",
                "cluster-id",
                MemberIds.text(member.clusterId()),
                "publish-timeout",
                GoDuration.format(retryNanos));
        isPublished = true;
    }

    /** Formats the attributes for log lines, as Go prints a struct. */
    private String attributes() {
        return "{Name:" + name + " ClientURLs:[" + String.join(" ", clientUrls) + "]}";
    }
}
