package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Several members on one clock and one thread. Their messages wait on a simulated wire, in the
 * order in which they were sent. A paused member takes no turns. Messages to it stay on the wire,
 * as in a socket, until the test delivers them or resumes the member. If too much data waits for a
 * member, further appends are lost, and the sender is told.
 */
final class MemberCluster implements AutoCloseable {
    private static final long ELECTION_NANOS = 50 * OneMember.TICK_NANOS;
    private static final long LINK_BYTES_MAX = 2 * PeerTransport.IN_FLIGHT_BYTES_MAX;

    /** A message on the wire. */
    record Sent(int from, int to, Message message) {
        boolean is(MessageType type) {
            return message.type() == type;
        }

        /** Size of the entries' data. */
        long bytes() {
            return message.entries().stream().mapToLong(Entry::dataLength).sum();
        }
    }

    /** The outcome of a read. */
    static final class Read implements BarrierCallback {
        String outcome = "open";

        @Override
        public void passed() {
            outcome = "passed";
        }

        @Override
        public void failed(RefusedException reason) {
            outcome = reason.error().name();
        }
    }

    /** Id of a learner that never answers. */
    static final long LEARNER = 99;

    final List<Sent> wire = new ArrayList<>();
    final List<RefusedException> refusals = new ArrayList<>();

    /** The messages that never arrive. */
    Predicate<Sent> isLost = _ -> false;

    /** The places of the members that are cold. */
    final Set<Integer> cold = new HashSet<>();

    private final OneMember.ManualClock clock = new OneMember.ManualClock();
    private final List<OneMember> members = new ArrayList<>();
    private final Set<Integer> still = new HashSet<>();
    private final Set<Set<Integer>> closed = new HashSet<>();

    private final Path dir;

    /** Starts the members and waits until one leads. */
    MemberCluster(Path dir, int count) {
        this.dir = dir;
        for (int i = 0; i < count; i++) {
            members.add(start(i, new MemoryLog(), count));
        }
        pass(ELECTION_NANOS);
    }

    private OneMember start(int place, MemoryLog log, int founders) {
        return new OneMember(
                dir.resolve("db" + place),
                log,
                founders,
                false,
                place,
                clock,
                _ -> transport(place));
    }

    /** Restarts a member on its stored state. */
    void restart(int place) {
        OneMember before = at(place);
        before.close();
        wire.removeIf(sent -> sent.from() == place || sent.to() == place);
        members.set(place, start(place, before.log, 0));
    }

    PeerTransport transport(int from) {
        return new PeerTransport() {
            @Override
            public void send(List<Message> messages) {
                for (Message message : messages) {
                    if (message.to() == LEARNER) {
                        continue;
                    }
                    Sent sent = new Sent(from, placeOf(message.to()), message);
                    if (isClosed(sent)) {
                        continue;
                    }
                    if (sent.bytes() > 0 && bytesBetween(from, sent.to()) > LINK_BYTES_MAX) {
                        at(from).consensus.receiver().unreachable(message.to());
                        continue;
                    }
                    wire.add(sent);
                }
            }

            @Override
            public void setMembers(ClusterView view) {
                for (long removed : view.removedIds()) {
                    closeConnections(from, placeOf(removed));
                }
            }

            @Override
            public boolean isCold(long memberId) {
                return cold.contains(placeOf(memberId));
            }

            @Override
            public OptionalLong connectedSinceNanos(long memberId) {
                return OptionalLong.of(0);
            }
        };
    }

    /**
     * A member that closes its connections loses the messages it has sent. A removed member still
     * receives what is on the wire, followed by a response that says it was removed.
     */
    private void closeConnections(int place, int removed) {
        for (int i = 0; i < members.size(); i++) {
            if (i != place && (removed == place || removed == i)) {
                closed.add(Set.of(place, i));
            }
        }
        if (removed == place) {
            wire.removeIf(this::isClosed);
        } else {
            at(removed).consensus.receiver().removalReportedBy(OneMember.id(place));
        }
    }

    private long bytesBetween(int from, int to) {
        return wire.stream()
                .filter(sent -> sent.from() == from && sent.to() == to)
                .mapToLong(Sent::bytes)
                .sum();
    }

    private boolean isClosed(Sent sent) {
        return closed.contains(Set.of(sent.from(), sent.to()));
    }

    private int placeOf(long memberId) {
        for (int i = 0; i < members.size(); i++) {
            if (OneMember.id(i) == memberId) {
                return i;
            }
        }
        throw new IllegalArgumentException("no member " + memberId);
    }

    OneMember at(int place) {
        return members.get(place);
    }

    /** Number of the member that this one regards as the leader. */
    int leaderSeenBy(int place) {
        return placeOf(at(place).consensus.member().leaderId());
    }

    /** Number of the member that the first one regards as the leader. */
    int leader() {
        return leaderSeenBy(0);
    }

    /** Pauses a member. */
    void stop(int place) {
        still.add(place);
    }

    /** Resumes a member, which then reads its backlog. */
    void goOn(int place) {
        still.remove(place);
    }

    /** Adds a learner that never answers. */
    void addLearner(int asked) {
        var learner = new ClusterMember(LEARNER, "l", List.of("http://l:1"), List.of(), true);
        change(
                asked,
                new ConfChange(
                        0,
                        ConfChangeType.ADD_LEARNER_NODE,
                        LEARNER,
                        Bytes.utf8(MemberJson.write(learner))));
        settle();
    }

    /** Asks one member to remove another one, or itself. */
    void remove(int asked, int removed) {
        change(asked, ConfChange.of(ConfChangeType.REMOVE_NODE, OneMember.id(removed)));
    }

    private void change(int asked, ConfChange change) {
        at(asked)
                .consensus
                .member()
                .changeMembers(
                        change,
                        new MemberChanges.Waiter() {
                            @Override
                            public void applied(List<ClusterMember> left) {}

                            @Override
                            public void failed(RefusedException reason) {
                                refusals.add(reason);
                            }
                        });
    }

    /** Starts a linearizable read. */
    Read read(int place) {
        Read read = new Read();
        at(place).consensus.member().readBarrier(read);
        return read;
    }

    /** Runs all members that are not paused, and delivers messages, until nothing is left to do. */
    void settle() {
        boolean isBusy = true;
        while (isBusy) {
            for (int i = 0; i < members.size(); i++) {
                if (at(i).hasLeft) {
                    still.add(i);
                    closeConnections(i, i);
                }
            }
            isBusy = deliver(sent -> !still.contains(sent.to())) > 0;
            for (int i = 0; i < members.size(); i++) {
                isBusy |= !still.contains(i) && at(i).turn() > 0;
            }
        }
    }

    /** Delivers the matching messages from the wire in order, without running the receivers. */
    int deliver(Predicate<Sent> chosen) {
        wire.removeIf(isLost);
        List<Sent> arriving = wire.stream().filter(chosen).toList();
        wire.removeAll(arriving);
        for (Sent sent : arriving) {
            MessageReceiver receiver = at(sent.to()).consensus.receiver();
            if (!receiver.receive(List.of(sent.message()), () -> {})) {
                throw new AssertionError("the inbox of " + sent.to() + " is full");
            }
        }
        return arriving.size();
    }

    /** Advances the clock tick by tick and runs all members. */
    void pass(long nanos) {
        for (long left = nanos; left > 0; left -= OneMember.TICK_NANOS) {
            clock.nanos += OneMember.TICK_NANOS;
            settle();
        }
    }

    @Override
    public void close() {
        members.forEach(OneMember::close);
    }
}
