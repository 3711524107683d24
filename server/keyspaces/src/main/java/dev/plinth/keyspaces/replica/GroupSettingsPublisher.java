package dev.plinth.keyspaces.replica;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.membershippb.Attributes;
import dev.plinth.api.membershippb.ClusterMemberAttrSetRequest;
import dev.plinth.api.membershippb.ClusterVersionSetRequest;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.AuthNames;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.origin.OriginStore;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The agent that publishes a replica's name and client URLs in its group. While the replica leads,
 * it also gives the group the main store's cluster version. It proposes only the settings that
 * differ from those in the group, so a restart that changes nothing writes nothing. It has no timer
 * unless a step has failed; events must wake it.
 */
final class GroupSettingsPublisher implements Agent {
    private static final long PAUSE_NANOS_MIN = 50_000_000L;
    private static final long PAUSE_NANOS_MAX = 5_000_000_000L;

    private final LocalMember member;
    private final InternalProposer proposer;
    private final OriginStore origin;
    private final String name;
    private final Supplier<@Nullable CompatVersion> mainVersion;
    private final Runnable onAnnounced;
    private final Clock clock;
    private final Log log;

    private volatile Runnable waker = () -> {};
    private volatile List<String> clientUrls = List.of();
    private volatile boolean hasCaughtUp;
    private boolean isAnnounced;

    /** The proposal or read barrier that is under way; null if there is none. */
    private @Nullable CompletableFuture<Void> pendingStep;

    /**
     * The length of the pause after a failed step, which ends at {@code resumeNanos}; 0 if there is
     * no pause.
     */
    private long pauseNanos;

    private long resumeNanos;

    /**
     * Creates the agent of one replica.
     *
     * @param mainVersion returns the main store's cluster version, or null while it has none
     * @param onAnnounced runs once, when the replica has caught up and the group has its name and
     *     URLs, or when it cannot write because it is damaged
     */
    GroupSettingsPublisher(
            LocalMember member,
            MemberContext context,
            OriginStore origin,
            Supplier<@Nullable CompatVersion> mainVersion,
            Runnable onAnnounced) {
        this.member = member;
        this.proposer = new InternalProposer(member);
        this.origin = origin;
        this.name = AuthNames.readable(context.config().identity().name());
        this.mainVersion = mainVersion;
        this.onAnnounced = onAnnounced;
        this.clock = context.clock();
        this.log = context.log();
        this.resumeNanos = clock.monotonicNanos();
    }

    void wakeWith(Runnable newWaker) {
        waker = newWaker;
    }

    /** Sets the client URLs that the agent is to publish. Any thread. */
    void setClientUrls(List<String> urls) {
        clientUrls = urls;
        wake();
    }

    /** Call this when the leader, the members or the main store's version have changed. */
    void wake() {
        waker.run();
    }

    @Override
    public String name() {
        return "group-settings";
    }

    @Override
    public int doWork() {
        ClusterMember self = self();
        // A damaged replica cannot publish anything, but counts as announced because it can still
        // serve reads.
        if (!isAnnounced
                && ((hasCaughtUp
                                && self != null
                                && isPublished(self)
                                && !origin.awaitsFirstRequest())
                        || member.damage() != null)) {
            isAnnounced = true;
            onAnnounced.run();
        }
        if (pendingStep != null) {
            return pendingStep.isDone() ? endStep(pendingStep) : 0;
        }
        if (member.leaderId() == 0 || member.damage() != null) {
            pauseNanos = 0;
            return 0;
        }
        if (pauseNanos > 0 && clock.monotonicNanos() - resumeNanos < 0) {
            return 0;
        }
        CompletionStage<Void> next = startNextStep();
        if (next == null) {
            pauseNanos = 0;
            return 0;
        }
        pendingStep = next.toCompletableFuture();
        var _ = pendingStep.whenComplete((_, _) -> wake());
        return 1;
    }

    @Override
    public long idleNanosMax() {
        return pendingStep == null && pauseNanos > 0
                ? resumeNanos - clock.monotonicNanos()
                : Long.MAX_VALUE;
    }

    private int endStep(CompletableFuture<Void> done) {
        pendingStep = null;
        if (done.isCompletedExceptionally()) {
            pauseNanos = Math.clamp(2 * pauseNanos, PAUSE_NANOS_MIN, PAUSE_NANOS_MAX);
            resumeNanos = clock.monotonicNanos() + pauseNanos;
            if (pauseNanos == PAUSE_NANOS_MAX) {
                log.warn(
                        "failed to publish the replica's settings; trying again",
                        "error",
                        RefusedException.of(done.exceptionNow()).getMessage());
            }
        } else {
            pauseNanos = 0;
        }
        return 1;
    }

    /**
     * Starts the first step that is still needed: catching up, publishing the name and URLs,
     * completing the origin, or setting the version. Returns null if there is nothing to do now.
     */
    private @Nullable CompletionStage<Void> startNextStep() {
        ClusterMember self = self();
        if (self == null) {
            // Wait until the replica's member list contains the replica itself. Before that, a read
            // barrier may be in vain, because raft ignores the response of a leader that it does
            // not know as a member.
            return null;
        }
        if (!hasCaughtUp) {
            return proposer.readBarrier().thenRun(() -> hasCaughtUp = true);
        }
        if (!isPublished(self)) {
            return proposer.proposeAsync(
                    InternalRaftRequest.CLUSTER_MEMBER_ATTR_SET_FIELD_NUMBER,
                    ClusterMemberAttrSetRequest.newBuilder()
                            .setMemberID(self.id())
                            .setMemberAttributes(
                                    Attributes.newBuilder()
                                            .setName(name)
                                            .addAllClientUrls(clientUrls))
                            .build());
        }
        if (origin.awaitsFirstRequest()) {
            return proposer.probe();
        }
        CompatVersion version = mainVersion.get();
        if (version == null
                || member.leaderId() != member.memberId()
                || version.clusterVersion().equals(member.clusterVersion())) {
            return null;
        }
        return proposer.proposeAsync(
                InternalRaftRequest.CLUSTER_VERSION_SET_FIELD_NUMBER,
                ClusterVersionSetRequest.newBuilder().setVer(version.clusterVersion()).build());
    }

    private @Nullable ClusterMember self() {
        return member.members().stream()
                .filter(each -> each.id() == member.memberId())
                .findAny()
                .orElse(null);
    }

    private boolean isPublished(ClusterMember self) {
        return self.name().equals(name) && self.clientUrls().equals(clientUrls);
    }
}
