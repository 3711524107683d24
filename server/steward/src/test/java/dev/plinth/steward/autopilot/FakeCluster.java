package dev.plinth.steward.autopilot;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;

/** Autopilots on one thread and one made-up clock. It notes every action, and any overlap. */
final class FakeCluster {
    static final long SECOND = 1_000_000_000L;
    private static final long TURN = SECOND / 5;

    private record Event(long at, CompletableFuture<Void> done) {}

    final List<FakeMember> members = new ArrayList<>();
    final List<AlarmMember> alarms = new ArrayList<>();
    final List<String> actions = new ArrayList<>();
    long leaderId = 1;
    boolean failsTransfers;
    int actorsMax;

    private final SplittableRandom random;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::at));
    private long now;
    private int actors;

    /** Creates a voter for each priority: m1, which leads, m2 and so on. */
    FakeCluster(long seed, long... priorities) {
        random = new SplittableRandom(seed);
        for (long priority : priorities) {
            members.add(new FakeMember(this, members.size() + 1, priority, false));
        }
    }

    FakeMember member(int id) {
        return members.get(id - 1);
    }

    FakeMember addLearner(boolean wantsVote) {
        FakeMember learner = new FakeMember(this, members.size() + 1, 0, wantsVote);
        learner.isLearner = true;
        members.add(learner);
        return learner;
    }

    void raise(AlarmType type, long memberId) {
        alarms.add(AlarmMember.newBuilder().setAlarm(type).setMemberID(memberId).build());
    }

    long now() {
        return now;
    }

    /** Completes after up to two turns. */
    CompletableFuture<Void> soon() {
        return after(random.nextLong(2 * TURN));
    }

    private CompletableFuture<Void> after(long nanos) {
        Event event = new Event(now + nanos, new CompletableFuture<>());
        events.add(event);
        return event.done();
    }

    CompletableFuture<Void> act(String what) {
        actions.add(what);
        actorsMax = Math.max(actorsMax, ++actors);
        return after(random.nextLong(3 * SECOND)).thenRun(() -> actors--);
    }

    /** Lets all that is under way happen, and gives no steward a turn. */
    void deliverAll() {
        while (!events.isEmpty()) {
            events.remove().done().complete(null);
        }
    }

    void pass(long seconds) {
        long end = now + seconds * SECOND;
        while (now < end) {
            now += TURN;
            while (!events.isEmpty() && events.element().at() <= now) {
                events.remove().done().complete(null);
            }
            members.forEach(FakeMember::turn);
        }
    }
}
