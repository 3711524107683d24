package dev.plinth.interleavings;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSink.IncomingDatabase;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * One or more complete members on simulated disks, a simulated network and manual clocks. Their
 * loops have no threads. A scenario prepares the members with {@link #settle} and then runs single
 * loops on separate threads.
 */
final class Members implements AutoCloseable {
    static final long TICK_NANOS = 100_000_000L;
    private static final String TOKEN = "t";
    private static final long SNAPSHOT_COUNT = 3;
    private static final long CATCH_UP_ENTRIES = 1;
    private static final long CATCH_UP_BYTES = 100;

    /**
     * With these limits, each turn of the committer flushes, and a checkpoint follows each flush.
     */
    private static final WholeMember.Limits LIMITS =
            new WholeMember.Limits(128 << 10, 32 << 10, 1, 1, 1, 1 << 30, 0, false);

    private static final class Place {
        SimulatedDisk disk = new SimulatedDisk();
        final TestClock clock = new TestClock();
        final SnapshotMarks marks = new SnapshotMarks();
        @Nullable WholeMember member;
        @Nullable MessageReceiver inbox;
        @Nullable SnapshotSource states;
        @Nullable SnapshotSink received;
        final Set<Loop> woken = ConcurrentHashMap.newKeySet();
        volatile boolean isCutOff;
        boolean hasSnapshotArrived;

        WholeMember member() {
            return Objects.requireNonNull(member);
        }

        MessageReceiver inbox() {
            return Objects.requireNonNull(inbox);
        }
    }

    private record Sent(int from, Message message) {}

    /** A clock that only the test advances. */
    private static final class TestClock implements Clock {
        final AtomicLong nanos = new AtomicLong(1_000_000_000L);

        @Override
        public long monotonicNanos() {
            return nanos.get();
        }

        @Override
        public long wallMillis() {
            return nanos.get() / 1_000_000;
        }
    }

    private final Place[] places;
    private final Queue<Sent> onTheWay = new ConcurrentLinkedQueue<>();

    /** Creates a cluster. */
    Members(int count) {
        places = new Place[count];
        for (int i = 0; i < count; i++) {
            places[i] = new Place();
        }
        for (int i = 0; i < count; i++) {
            start(i);
        }
    }

    private static String url(int i) {
        return "http://m" + i + ":2380";
    }

    private static long id(int i) {
        return MemberIds.ofInitialMember(List.of(url(i)), TOKEN);
    }

    private void start(int i) {
        Place place = places[i];
        List<String> cluster = new ArrayList<>();
        for (int other = 0; other < places.length; other++) {
            cluster.add("m" + other + "=" + url(other));
        }
        var config =
                WholeMember.config(
                        List.of(
                                "--name=m" + i,
                                "--data-dir=/data",
                                "--initial-cluster=" + String.join(",", cluster),
                                "--initial-cluster-token=" + TOKEN,
                                "--initial-advertise-peer-urls=" + url(i),
                                "--listen-peer-urls=http://127.0.0.1:2380",
                                "--snapshot-count=" + SNAPSHOT_COUNT,
                                "--snapshot-catchup-entries=" + CATCH_UP_ENTRIES,
                                "--snapshot-catchup-bytes=" + CATCH_UP_BYTES));
        place.disk.makeDurableDirectory(config.identity().dataDir());
        try {
            place.member =
                    WholeMember.start(
                            config,
                            null,
                            new WholeMember.Surroundings(
                                    place.disk,
                                    place.clock,
                                    new Random(i),
                                    QuietLog.create(),
                                    Runnable::run,
                                    place.marks::of,
                                    LIMITS,
                                    () -> {},
                                    (inbox, states, received) -> {
                                        place.inbox = inbox;
                                        place.states = states;
                                        place.received = received;
                                        return new Sender(i);
                                    }));
        } catch (StartException e) {
            throw new IllegalStateException(e);
        }
        place.member().begin(place.woken::add);
    }

    private final class Sender implements PeerTransport {
        private final int from;

        Sender(int from) {
            this.from = from;
        }

        @Override
        public void send(List<Message> messages) {
            messages.forEach(message -> onTheWay.add(new Sent(from, message)));
        }

        @Override
        public void setMembers(ClusterView view) {}

        @Override
        public OptionalLong connectedSinceNanos(long memberId) {
            return OptionalLong.of(0);
        }
    }

    /**
     * Delivers all messages, except to and from a disconnected member. Returns how many arrived.
     */
    private int deliver() {
        int arrived = 0;
        for (Sent sent = onTheWay.poll(); sent != null; sent = onTheWay.poll()) {
            for (int to = 0; to < places.length; to++) {
                Message message = sent.message;
                if (id(to) == message.to() && !places[to].isCutOff && !places[sent.from].isCutOff) {
                    arrived++;
                    if (message.type() == MessageType.SNAP) {
                        sendDatabase(places[sent.from], places[to], message);
                    } else {
                        receive(to, message);
                    }
                }
            }
        }
        return arrived;
    }

    /** Queues a message from another member with this term. The raft loop has not seen it yet. */
    void receive(int to, MessageType type, long term) {
        long from = id(to == 0 ? 1 : 0);
        receive(to, Message.of(type).term(term).from(from).to(id(to)).build());
    }

    private void receive(int to, Message message) {
        member(to)
                .onSocket(() -> {
                    if (!places[to].inbox().receive(List.of(message), () -> {})) {
                        throw new IllegalStateException("too many messages");
                    }
                });
    }

    private static void sendDatabase(Place from, Place to, Message message) {
        try (SnapshotSource.PinnedSnapshot pinned =
                Objects.requireNonNull(from.states).pin(message)) {
            ByteArrayOutputStream database = new ByteArrayOutputStream();
            pinned.writeTo(Channels.newChannel(database), 0);
            Message whole = pinned.message();
            Snapshot announced = Objects.requireNonNull(whole.snapshot());
            IncomingDatabase incoming =
                    Objects.requireNonNull(to.received).begin(announced.metadata());
            incoming.write(ByteBuffer.wrap(database.toByteArray()));
            var _ = incoming.persist(announced);
            to.inbox().receive(List.of(whole), () -> {});
            to.hasSnapshotArrived = true;
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
        from.inbox().snapshotSent(message.to(), true);
    }

    /** Runs the consensus loops until they are idle. */
    void settle() {
        settleBut(-1, EnumSet.noneOf(Loop.class));
    }

    /** Like {@link #settle}, but some loops of one member are stopped. */
    void settleBut(int member, Set<Loop> still) {
        while (deliver() + round(member, still) > 0) {
            // Repeat until idle.
        }
    }

    private int round(int member, Set<Loop> still) {
        int done = 0;
        for (int i = 0; i < places.length; i++) {
            for (Loop loop : List.of(Loop.SOCKET, Loop.RAFT, Loop.WAL, Loop.APPLY)) {
                if (i != member || !still.contains(loop)) {
                    done += turn(i, loop);
                }
            }
        }
        return done;
    }

    /**
     * Runs until the leader has sent its database to the member, which has not processed it yet.
     */
    void settleUntilSnapshot(int leader, int member) {
        while (true) {
            tick(leader);
            do {
                if (deliver() > 0 && places[member].hasSnapshotArrived) {
                    return;
                }
            } while (round(-1, EnumSet.noneOf(Loop.class)) > 0);
        }
    }

    /** Like {@link #settle}, but a loop only runs if it was woken, as its thread would. */
    void settleWoken() {
        boolean isBusy = true;
        while (isBusy) {
            isBusy = deliver() > 0;
            for (int i = 0; i < places.length; i++) {
                for (Loop loop : Loop.values()) {
                    if (places[i].woken.contains(loop)) {
                        turns(i, loop);
                        isBusy = true;
                    }
                }
            }
        }
    }

    /** Runs one turn of a loop. */
    int turn(int member, Loop loop) {
        places[member].woken.remove(loop);
        return member(member).agent(loop).doWork();
    }

    /** Runs a loop until it is idle. */
    void turns(int member, Loop loop) {
        while (turn(member, loop) > 0) {
            // Repeat until idle.
        }
    }

    /** Advances one member's clock and runs its raft loop once. */
    void tick(int member) {
        places[member].clock.nanos.addAndGet(TICK_NANOS);
        turn(member, Loop.RAFT);
    }

    /** Disconnects or reconnects a member. Messages to and from a disconnected member are lost. */
    void cutOff(int member, boolean isCutOff) {
        places[member].isCutOff = isCutOff;
    }

    /** The snapshot records of a member's log. */
    SnapshotMarks marks(int member) {
        return places[member].marks;
    }

    /** Does the work of the committer's thread. */
    void flushAndCheckpoint(int member) {
        turn(member, Loop.COMMITTER);
        places[member].clock.nanos.addAndGet(TICK_NANOS);
        turns(member, Loop.COMMITTER);
    }

    /** Kills the member's process and restarts it from its files. */
    void restart(int member) {
        Place place = places[member];
        SimulatedDisk old = place.disk;
        place.disk = old.kill();
        place.member().drop();
        old.endProcess();
        start(member);
    }

    /** Advances time until the member leads. */
    void elect(int leader) {
        settle();
        while (!isLeader(leader)) {
            tick(leader);
            settle();
        }
    }

    boolean isLeader(int member) {
        return member(member).member().leaderId() == id(member);
    }

    WholeMember member(int member) {
        return places[member].member();
    }

    /** Proposes a put through a member. */
    void put(int at, String key, String value) {
        propose(
                at,
                InternalRaftRequest.PUT_FIELD_NUMBER,
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setValue(ByteString.copyFromUtf8(value))
                        .build());
    }

    /** Proposes a compaction through a member. */
    void compact(int at, long revision) {
        propose(
                at,
                InternalRaftRequest.COMPACTION_FIELD_NUMBER,
                CompactionRequest.newBuilder().setRevision(revision).build());
    }

    private void propose(int at, int field, MessageLite request) {
        var member = member(at).member();
        long id = member.nextRequestId();
        byte[] entry =
                EntryWriter.encode(field, request, RequestHeader.newBuilder().setID(id).build());
        Proposal proposal =
                new EntryProposal(id, entry) {
                    @Override
                    public void applied(ApplyResult result) {}

                    @Override
                    public void failed(RefusedException reason) {
                        throw new IllegalStateException(reason);
                    }
                };
        member(at).onSocket(() -> member.propose(proposal));
    }

    @Override
    public void close() {
        for (Place place : places) {
            if (place.member != null) {
                place.member.drop();
            }
            place.disk.endProcess();
        }
    }
}
