package dev.plinth.steward.statefulset;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.steward.survey.Survey;
import dev.plinth.steward.survey.Surveys;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A StatefulSet whose pods follow the rules. Raft is reduced to this: a change needs a leader with
 * a quorum, and a member's view may lag. Each step is checked against the true state, which the
 * rules cannot see.
 */
final class SimulatedSet {
    static final int PODS_MAX = 5;
    static final PodNames NAMES = new PodNames("db", 0, "http://", ".db-headless:2380");

    private record View(List<ClusterMember> members, Set<Long> removed) {
        List<ClusterMember> voters() {
            return members.stream().filter(member -> !member.isLearner()).toList();
        }

        boolean hasQuorum(Predicate<ClusterMember> isCounted) {
            return voters().stream().filter(isCounted).count() > voters().size() / 2;
        }
    }

    /** A member's files. */
    private static final class Data {
        final long id;
        View view;

        Data(long id, View view) {
            this.id = id;
            this.view = view;
        }
    }

    private static final class Pod {
        @Nullable Data data;
        String claim = "";
        boolean isUp;

        /** It reaches no other pod, for example because DNS is late. */
        boolean isCut;

        /** 0 while it runs a member. */
        long wantedId;
    }

    private final Random random;
    private final List<Pod> pods = IntStream.range(0, PODS_MAX).mapToObj(_ -> new Pod()).toList();
    private final Set<Long> startedIds = new HashSet<>();
    private View view = new View(List.of(), Set.of());
    private ClusterRecord record = new ClusterRecord("", "");
    private long clusterId;
    private long leaderId;
    private long lastId;
    private int replicas;
    private boolean isApiUp = true;

    /** What has been done to the cluster, such as {@code promote 2}. */
    final List<String> steps = new ArrayList<>();

    /** The last reason for which each pod has waited. */
    final SortedMap<Integer, String> reasons = new TreeMap<>();

    SimulatedSet(long seed, int replicas) {
        this.random = new Random(seed);
        this.replicas = replicas;
    }

    void scale(int count) {
        replicas = count;
    }

    int replicas() {
        return replicas;
    }

    void start(int ordinal) {
        Pod pod = pods.get(ordinal);
        if (!pod.isUp && ordinal < replicas) {
            pod.isUp = true;
            pod.wantedId = pod.data == null ? ++lastId : 0;
        }
    }

    void kill(int ordinal) {
        pods.get(ordinal).isUp = false;
    }

    void loseVolume(int ordinal) {
        kill(ordinal);
        pods.get(ordinal).data = null;
        pods.get(ordinal).claim = "";
    }

    void cut(int ordinal, boolean isCut) {
        pods.get(ordinal).isCut = isCut;
    }

    void setApiUp(boolean isUp) {
        isApiUp = isUp;
    }

    void askForRecovery(int ordinal) {
        record = new ClusterRecord(record.clusterId(), NAMES.name(ordinal));
    }

    void clearRecord() {
        record = new ClusterRecord("", "");
    }

    /** Starts the set's pods, and lets all pods take turns until they have done what they can. */
    void settle() {
        for (int round = 0; round < 40; round++) {
            for (int ordinal = 0; ordinal < PODS_MAX; ordinal++) {
                start(ordinal);
                turn(ordinal);
                if (ordinal >= replicas && (replicas == 0 || pods.get(ordinal).wantedId != 0)) {
                    kill(ordinal);
                }
            }
        }
    }

    /** The ordinals of the voters. */
    List<Integer> voters() {
        return view.voters().stream().map(NAMES::ordinalOf).sorted().toList();
    }

    boolean hasLeader() {
        return leaderId != 0 && isReached(leaderId) && view.hasQuorum(m -> isReached(m.id()));
    }

    int leader() {
        return NAMES.ordinalOf(member(leaderId));
    }

    /** Whether the volumes that are left are enough for an election, once their pods run. */
    boolean canElect() {
        return view.hasQuorum(member -> holder(member.id()) != null)
                && view.voters().stream()
                        .map(member -> holder(member.id()))
                        .filter(Objects::nonNull)
                        .map(pod -> Objects.requireNonNull(pod.data))
                        .anyMatch(data -> canWin(data, member -> holder(member.id()) != null));
    }

    void turn(int ordinal) {
        Pod pod = pods.get(ordinal);
        if (!pod.isUp) {
            return;
        }
        if (pod.wantedId != 0) {
            waitForMember(ordinal, pod);
            return;
        }
        Data data = Objects.requireNonNull(pod.data);
        boolean isMember = view.members().stream().anyMatch(member -> member.id() == data.id);
        if (!hasLeader()) {
            boolean wins = isMember && !pod.isCut && canWin(data, member -> isReached(member.id()));
            leaderId = wins ? data.id : 0;
        }
        if (!hasLeader() || pod.isCut || !isMember) {
            lookForLeader(ordinal, pod, data);
            return;
        }
        data.view = view;
        if (leaderId == data.id) {
            lead(ordinal, data);
        }
    }

    private static boolean canWin(Data data, Predicate<ClusterMember> votes) {
        return data.view.voters().stream().anyMatch(voter -> voter.id() == data.id)
                && data.view.hasQuorum(votes);
    }

    private void waitForMember(int ordinal, Pod pod) {
        var own = new Report.Waiting(pod.wantedId, pod.data != null);
        switch (new StartRules(own, pod.claim, state(ordinal), reports(ordinal)).decide()) {
            case StartRules.Bootstrap _ -> found(ordinal, pod);
            case StartRules.Join _ -> begin(pod, pod.wantedId, new View(List.of(), Set.of()));
            case StartRules.ChooseAnotherId() -> pod.wantedId = ++lastId;
            case StartRules.Wait(String reason) -> reasons.put(ordinal, reason);
        }
    }

    private void found(int ordinal, Pod pod) {
        assertThat(pods).as("a cluster is founded beside data").allMatch(each -> each.data == null);
        pod.claim = pod.claim.isEmpty() ? MemberIds.text(++lastId) : pod.claim;
        record = new ClusterRecord(pod.claim, "");
        if (random.nextInt(3) == 0) {
            // It crashes before it has a log.
            kill(ordinal);
            return;
        }
        clusterId = MemberIds.parse(pod.claim);
        pod.claim = "";
        view = new View(List.of(pod(++lastId, ordinal, false)), Set.of());
        begin(pod, lastId, view);
        steps.add("found");
    }

    private void begin(Pod pod, long id, View known) {
        assertThat(startedIds.add(id)).as("an id starts twice on an empty volume").isTrue();
        pod.data = new Data(id, known);
        pod.wantedId = 0;
    }

    private void lead(int ordinal, Data data) {
        StatefulSetSize size = size();
        if (size == null) {
            return;
        }
        record = new ClusterRecord(MemberIds.text(clusterId), "");
        // A connection outlives its pod at times.
        Set<Long> connected = ids(member -> isReached(member.id()) || random.nextInt(3) == 0);
        Set<Long> caughtUp =
                ids(member -> holder(member.id()) != null && view.equals(data(member.id()).view));
        Survey survey = Surveys.of(running(data), connected, caughtUp, reports(ordinal));
        Step step = new LeaderRules(state(ordinal), size, survey).decide();
        String objection = new Safety(survey).objection(step);
        if (objection != null) {
            step = new Step.Wait(objection);
        }
        switch (step) {
            case Step.AddLearner(long id, List<String> urls) -> {
                int pod = NAMES.ordinalOf(new ClusterMember(id, "", urls, List.of(), true));
                assertThat(view.members()).noneMatch(member -> NAMES.ordinalOf(member) == pod);
                change("add " + pod, id, pod(id, pod, true));
            }
            case Step.Promote(ClusterMember learner) -> {
                int pod = NAMES.ordinalOf(learner);
                change("promote " + pod, learner.id(), pod(learner.id(), pod, false));
            }
            case Step.Remove(ClusterMember member, _) -> remove(member);
            case Step.HandOver(ClusterMember successor) -> {
                leaderId = successor.id();
                steps.add("hand over");
            }
            case Step.Wait(String reason) -> reasons.put(ordinal, reason);
            default -> throw new AssertionError(step);
        }
    }

    private void remove(ClusterMember member) {
        int ordinal = NAMES.ordinalOf(member);
        if (ordinal < replicas || replicas == 0) {
            assertThat(holder(member.id()))
                    .as("a member of the set is removed with its data")
                    .isNull();
            assertThat(pods.get(ordinal).wantedId).isNotEqualTo(member.id());
        }
        change("remove " + ordinal, member.id(), null);
    }

    private void change(String step, long id, @Nullable ClusterMember next) {
        // The followers that take part have applied all earlier changes.
        for (ClusterMember member : view.members()) {
            if (isReached(member.id())) {
                data(member.id()).view = view;
            }
        }
        List<ClusterMember> members = new ArrayList<>(view.members());
        Set<Long> removed = new HashSet<>(view.removed());
        members.removeIf(member -> member.id() == id);
        var _ = next == null ? removed.add(id) : members.add(next);
        view = new View(members, removed);
        steps.add(step);
        assertThat(hasLeader()).as("the quorum is kept by the last of %s", steps).isTrue();
        data(leaderId).view = view;
    }

    private void lookForLeader(int ordinal, Pod pod, Data data) {
        Survey survey = Surveys.of(running(data), Set.of(), Set.of(), reports(ordinal));
        switch (new LeaderlessRules(state(ordinal), survey).decide()) {
            case LeaderlessRules.Removed() -> {
                assertThat(view.removed()).contains(data.id);
                pod.wantedId = ++lastId;
            }
            case LeaderlessRules.Recover _ -> recover(ordinal, data);
            case LeaderlessRules.Wait(String reason) -> reasons.put(ordinal, reason);
        }
    }

    private void recover(int ordinal, Data data) {
        assertThat(view.hasQuorum(member -> member.id() != data.id && holder(member.id()) != null))
                .as("the others could form a second cluster")
                .isFalse();
        Set<Long> removed = new HashSet<>(view.removed());
        removed.addAll(ids(_ -> true));
        removed.remove(data.id);
        view = new View(List.of(pod(data.id, ordinal, false)), removed);
        data.view = view;
        record = new ClusterRecord(record.clusterId(), "");
        steps.add("recover " + ordinal);
    }

    private Reports reports(int asking) {
        SortedMap<String, Report> states = new TreeMap<>();
        for (int ordinal = 0; ordinal < PODS_MAX; ordinal++) {
            Pod pod = pods.get(ordinal);
            if (ordinal != asking && pod.isUp && !pod.isCut && !pods.get(asking).isCut) {
                states.put(
                        NAMES.url(ordinal),
                        pod.wantedId != 0
                                ? new Report.Waiting(pod.wantedId, pod.data != null)
                                : running(Objects.requireNonNull(pod.data)));
            }
        }
        return new Reports(states);
    }

    private StatefulSetState state(int asking) {
        PodNames names = new PodNames(NAMES.set(), asking, NAMES.scheme(), NAMES.domain());
        return new StatefulSetState(names, size(), record(), null);
    }

    private Report.Running running(Data data) {
        boolean leads = hasLeader() && leaderId == data.id;
        return new Report.Running(
                clusterId,
                data.id,
                leads ? data.id : 0,
                1,
                data.view.members(),
                data.view.removed(),
                PODS_MAX,
                Set.of(),
                null);
    }

    private @Nullable StatefulSetSize size() {
        return isApiUp
                ? new StatefulSetSize(replicas, (int) pods.stream().filter(pod -> pod.isUp).count())
                : null;
    }

    private @Nullable ClusterRecord record() {
        return isApiUp ? record : null;
    }

    private @Nullable Pod holder(long id) {
        return pods.stream()
                .filter(pod -> pod.data != null && pod.data.id == id)
                .findAny()
                .orElse(null);
    }

    private Data data(long id) {
        return Objects.requireNonNull(Objects.requireNonNull(holder(id)).data);
    }

    private boolean isReached(long id) {
        Pod pod = holder(id);
        return pod != null && pod.isUp && !pod.isCut && pod.wantedId == 0;
    }

    private ClusterMember member(long id) {
        return view.members().stream().filter(member -> member.id() == id).findAny().orElseThrow();
    }

    private Set<Long> ids(Predicate<ClusterMember> condition) {
        return view.members().stream()
                .filter(condition)
                .map(ClusterMember::id)
                .collect(Collectors.toSet());
    }

    static ClusterMember pod(long id, int ordinal, boolean isLearner) {
        return new ClusterMember(
                id, NAMES.name(ordinal), List.of(NAMES.url(ordinal)), List.of(), isLearner);
    }
}
