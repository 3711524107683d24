package dev.plinth.server.sim;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.boot.WholeMember.Joining;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Acts as the operator of a busy cluster: defragments, moves leadership, adds voters and learners,
 * promotes learners, and removes members, even the leader.
 *
 * <p>The log decides which members must run, not the responses to the operator's requests.
 */
public final class Operator {
    private final Timeline time;
    private final SimulationOptions options;
    private final RandomGenerator random;
    private final SimulatedMember[] members;
    private final Quorums quorums;
    private final OpenCalls openChanges = new OpenCalls();
    private boolean isOver;
    private int changes;
    private long clusterId;

    /** Members whose removal another voter has confirmed. */
    private final Set<Long> dispensable = new HashSet<>();

    /** By member ID, a log index at or after its removal. */
    private final Map<Long, Long> removalSeenAt = new HashMap<>();

    public Operator(
            Timeline time, SimulationOptions options, SimulatedMember[] members, Quorums quorums) {
        this.time = time;
        this.options = options;
        this.random = SimulationOptions.generator(options.seed(), 3);
        this.members = members;
        this.quorums = quorums;
    }

    /** Number of membership changes that it has requested. */
    int changes() {
        return changes;
    }

    void start() {
        startAfter(options.electionNanos());
    }

    /** Call this while the first member runs. */
    public void startAfter(long nanos) {
        clusterId = members[0].up().member().clusterId();
        time.after(nanos, this::act);
    }

    /** Starts nothing new, but completes the membership changes under way. */
    public void stop() {
        isOver = true;
    }

    /** Whether all its requests for a change of the members have ended. */
    public boolean isIdle() {
        return openChanges.isEmpty();
    }

    private void act() {
        followTheLog();
        ClusterMember stray = stray();
        if (stray != null || !isOver) {
            SimulatedMember member = anyUp();
            if (member != null && stray != null) {
                ask(member, "remove " + stray.peerUrls(), () -> remove(member, stray.id()));
            } else if (member != null) {
                int draw = random.nextInt(6);
                if (options.removesLeaders() && leadsOtherVoters(member)) {
                    long id = member.memberId();
                    ask(member, "remove " + name(id), () -> remove(member, id));
                } else if (draw < 1 && options.hasMembershipTraps()) {
                    storeWrongRow(member);
                } else if (draw < 2) {
                    defragment(member);
                } else if (draw < 3) {
                    transferLeadership(member);
                } else {
                    changeMembers(member);
                }
            }
        }
        time.after(
                (long) (options.operatorPauseNanos() * (0.2 + 1.6 * random.nextDouble())),
                this::act);
    }

    private static boolean leadsOtherVoters(SimulatedMember member) {
        return member.isLeader() && member.up().view().confState().voters().size() > 1;
    }

    private @Nullable SimulatedMember anyUp() {
        List<SimulatedMember> up = new ArrayList<>();
        for (SimulatedMember member : members) {
            if (member.isUp()) {
                up.add(member);
                if (member.isLeader() && random.nextBoolean()) {
                    return member;
                }
            }
        }
        return up.isEmpty() ? null : up.get(random.nextInt(up.size()));
    }

    private void defragment(SimulatedMember member) {
        member.call(
                member.life(),
                () -> {
                    Backend backend = member.up().backend();
                    boolean isDone = backend.defragment();
                    time.tell(() ->
                            "member %d: defragmented, %d bytes%s"
                                    .formatted(
                                            member.index(),
                                            backend.sizeBytes(),
                                            isDone ? "" : ", not to the end"));
                });
    }

    private void transferLeadership(SimulatedMember member) {
        SimulatedMember target = anyUp();
        if (target != null) {
            long id = target.up().member().memberId();
            // A transfer that nobody takes up never ends.
            ask(
                    member,
                    "leadership to member " + target.index(),
                    () -> member.up().cluster().transferLeadership(id),
                    () -> {});
        }
    }

    // --- members ---

    /**
     * Gives a database a row as old versions of etcd leave it: a former member, or a voter that is
     * still a learner. It matters at the member's next start, and in the snapshots that it sends.
     */
    private void storeWrongRow(SimulatedMember member) {
        ClusterView known = member.up().view();
        if (!known.members().containsKey(member.memberId())) {
            return;
        }
        ClusterMember any = known.list().get(random.nextInt(known.members().size()));
        ClusterMember wrong =
                random.nextBoolean()
                        ? new ClusterMember(any.id(), any.name(), any.peerUrls(), List.of(), true)
                        : new ClusterMember(1, "former", List.of("http://old:1"), List.of(), false);
        String row = MemberJson.write(wrong);
        time.tell(() -> "member %d: gets the row %s".formatted(member.index(), row));
        member.call(
                member.life(),
                () -> {
                    Backend backend = member.up().backend();
                    backend.beginMaintenance();
                    try {
                        backend.put(
                                SchemaBucket.MEMBERS,
                                MemberIds.text(wrong.id()).getBytes(StandardCharsets.UTF_8),
                                row.getBytes(StandardCharsets.UTF_8));
                    } finally {
                        backend.endMaintenance();
                    }
                });
    }

    private void changeMembers(SimulatedMember member) {
        changes++;
        ClusterView known = member.up().view();
        List<ClusterMember> all = known.list();
        if (all.isEmpty()) {
            return;
        }
        List<ClusterMember> learners = all.stream().filter(ClusterMember::isLearner).toList();
        SimulatedMember vacant = vacant();
        if (!learners.isEmpty() && random.nextBoolean()) {
            long id = learners.getFirst().id();
            ask(member, "vote for " + name(id), () -> member.up().cluster().promote(id, ""));
        } else if (vacant != null && random.nextInt(options.members() + 2) >= all.size() - 1) {
            String url = vacant.nextUrl();
            boolean isLearner =
                    random.nextInt(3) > 0 && (learners.isEmpty() || options.hasMembershipTraps());
            ask(
                    member,
                    "add " + url + (isLearner ? " as learner" : ""),
                    () -> member.up().cluster().add(List.of(url), isLearner));
        } else if (known.confState().voters().size() > 1) {
            long leader = member.up().member().leaderId();
            long id =
                    leader != 0 && random.nextInt(3) == 0
                            ? leader
                            : all.get(random.nextInt(all.size())).id();
            ask(member, "remove " + name(id), () -> remove(member, id));
        }
    }

    /**
     * Once another voter has confirmed a removal, the removed member may be destroyed. A learner's
     * word does not count. The API of a learner refuses such requests, because the only voter left
     * may not know yet that the removal is committed.
     */
    private CompletionStage<?> remove(SimulatedMember by, long id) {
        boolean isVoter = !by.up().member().isLearner();
        return by.up()
                .cluster()
                .remove(id)
                .thenRun(() -> {
                    if (isVoter && by.memberId() != id) {
                        dispensable.add(id);
                    }
                });
    }

    private String name(long id) {
        for (SimulatedMember member : members) {
            if (member.memberId() == id) {
                return "member " + member.index();
            }
        }
        return Long.toHexString(id);
    }

    private @Nullable SimulatedMember vacant() {
        for (SimulatedMember member : members) {
            if (!member.isEnrolled()) {
                return member;
            }
        }
        return null;
    }

    private interface Request {
        CompletionStage<?> send();
    }

    private void ask(SimulatedMember member, String what, Request request) {
        ask(member, what, request, openChanges.begin(member));
    }

    private void ask(SimulatedMember member, String what, Request request, Runnable ended) {
        time.tell(() -> "operator: %s, by member %d".formatted(what, member.index()));
        member.call(
                member.life(),
                () -> {
                    var _ =
                            request.send()
                                    .whenComplete((_, _) -> ended.run())
                                    .whenComplete((_, failure) ->
                                            time.tell(() ->
                                                    "operator: %s: %s"
                                                            .formatted(
                                                                    what,
                                                                    failure == null
                                                                            ? "done"
                                                                            : failure)));
                });
    }

    /** Starts members that the log has added and shuts down those that it has removed. */
    private void followTheLog() {
        ClusterView view = quorums.newest();
        for (SimulatedMember member : members) {
            if (member.isEnrolled()) {
                if (view.removedIds().contains(member.memberId())
                        && (dispensable.contains(member.memberId()) || isKnownRemoved(member))) {
                    member.retire();
                }
                continue;
            }
            for (ClusterMember added : view.list()) {
                if (added.peerUrls().contains(member.nextUrl())) {
                    member.join(new Joining(added.id(), clusterId, view.list()));
                }
            }
        }
    }

    /**
     * A member that can no longer be started: the request to add it took so long that its slot has
     * a new address by now.
     */
    private @Nullable ClusterMember stray() {
        return quorums.newest().list().stream().filter(this::isStray).findFirst().orElse(null);
    }

    private boolean isStray(ClusterMember listed) {
        for (SimulatedMember member : members) {
            if (member.isEnrolled()
                    ? member.memberId() == listed.id()
                    : listed.peerUrls().contains(member.nextUrl())) {
                return false;
            }
        }
        return true;
    }

    /**
     * Whether all members have stored a removal in their databases. Until then, unless another
     * voter has confirmed the removal, a restarted member may not know of it and still need the
     * removed member's vote.
     */
    private boolean isKnownRemoved(SimulatedMember removed) {
        long seen = removalSeenAt.computeIfAbsent(removed.memberId(), _ -> quorums.newestIndex());
        for (SimulatedMember member : members) {
            if (member.isEnrolled()
                    && quorums.newest().members().containsKey(member.memberId())
                    && (!member.isUp() || member.up().backend().durableConsistentIndex() < seen)) {
                return false;
            }
        }
        return true;
    }

    /** Whether the simulated members are exactly those that the log lists. */
    public boolean isSettled() {
        ClusterView view = quorums.newest();
        int running = 0;
        for (SimulatedMember member : members) {
            if (member.isEnrolled()) {
                running++;
                if (!view.members().containsKey(member.memberId())) {
                    return false;
                }
            }
        }
        return running == view.members().size();
    }
}
