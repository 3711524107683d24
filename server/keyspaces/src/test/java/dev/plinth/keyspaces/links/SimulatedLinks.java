package dev.plinth.keyspaces.links;

import dev.plinth.server.agent.TimerBudget;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Clock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The real links of several members, on one thread and one clock. Wires behave like TCP: a cut
 * delays their bytes until it heals, and only the end of a connection loses some.
 */
final class SimulatedLinks implements Clock {
    static final long MILLI = 1_000_000L;
    static final long SECOND = 1000 * MILLI;
    static final long BYTES_MAX = 16 << 20;

    private static final int UNSENT_BYTES_MAX = 64 << 10;
    private static final long NANOS_PER_BYTE = 10;
    private static final byte[] RESPONSE = new byte[0];
    private static final byte[] END = new byte[0];

    private record Event(long nanos, long number, Runnable action) {}

    final Random random;
    final List<Host> hosts = new ArrayList<>();
    ClusterView members;

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(
                    Comparator.comparingLong(Event::nanos).thenComparingLong(Event::number));
    private final Set<List<Host>> cuts = new HashSet<>();
    private final List<End> ends = new ArrayList<>();
    private long nanos;
    private long eventCount;

    SimulatedLinks(int count, long seed) {
        random = new Random(seed);
        NavigableMap<Long, ClusterMember> all = new TreeMap<>();
        for (long id = 1; id <= count; id++) {
            all.put(
                    id,
                    new ClusterMember(id, "m" + id, List.of("http://m:" + id), List.of(), false));
            hosts.add(new Host(id));
        }
        members = new ClusterView(all, Set.of(), null, null);
        hosts.forEach(Host::start);
    }

    @Override
    public long monotonicNanos() {
        return nanos;
    }

    @Override
    public long wallMillis() {
        return nanos / MILLI;
    }

    /** The budget of a member at which so many groups tick at the full rate. */
    TimerBudget ticksFor(int groups) {
        return TimerBudget.ofTicks(groups, 100 * MILLI, SECOND, nanos);
    }

    Host host(long id) {
        return hosts.get((int) id - 1);
    }

    private void after(long delay, Runnable action) {
        events.add(new Event(nanos + delay, eventCount++, action));
    }

    /** Returns whether the condition came true in time. */
    boolean runUntil(BooleanSupplier condition, long limit) {
        long end = nanos + limit;
        while (!condition.getAsBoolean()) {
            if (events.isEmpty() || events.element().nanos() > end) {
                nanos = end;
                return false;
            }
            Event next = events.remove();
            nanos = next.nanos();
            next.action().run();
        }
        return true;
    }

    void run(long duration) {
        var _ = runUntil(() -> false, duration);
    }

    /** Stops the bytes in one direction. */
    void cut(Host from, Host to) {
        cuts.add(List.of(from, to));
    }

    void heal() {
        cuts.clear();
        List.copyOf(ends).forEach(End::pump);
    }

    /** Resets a member's connections, and loses what is on its way. */
    void reset(Host host) {
        for (End end : List.copyOf(ends)) {
            if (end.host.equals(host)) {
                end.underWay.clear();
                end.close();
            }
        }
    }

    long openConnections() {
        return ends.size() / 2;
    }

    private long latency() {
        return random.nextLong(MILLI / 10, 2 * MILLI);
    }

    /** A member's process. */
    final class Host {
        final long id;
        TimerBudget ticks = ticksFor(100);
        private @Nullable Links links;
        private boolean refuses;
        private long frozenUntil;

        Host(long id) {
            this.id = id;
        }

        Links links() {
            return Objects.requireNonNull(links);
        }

        boolean isUp() {
            return links != null;
        }

        void start() {
            links =
                    new Links(
                            id,
                            new Links.Settings(100 * MILLI, SECOND, BYTES_MAX),
                            new Links.Environment(
                                    () -> members,
                                    this::dial,
                                    task -> run(0, task),
                                    SimulatedLinks.this,
                                    random,
                                    QuietLog.create()));
            run(random.nextLong(100 * MILLI), this::tick);
        }

        private void tick() {
            links().tick();
            run(links().tickNanos(), this::tick);
        }

        /** Runs a task in this process, unless that has ended by then. */
        void run(long delay, Runnable task) {
            Links process = links;
            after(
                    delay,
                    () -> {
                        if (process == null || !process.equals(links)) {
                            return;
                        }
                        if (nanos < frozenUntil) {
                            run(frozenUntil - nanos, task);
                        } else {
                            task.run();
                        }
                    });
        }

        void freeze(long duration) {
            frozenUntil = nanos + duration;
        }

        /** Its kernel closes its connections, and refuses new ones. */
        void kill() {
            links = null;
            refuses = true;
            reset(this);
        }

        /** Nothing tells the others. */
        void losePower() {
            links = null;
            refuses = false;
            for (End end : List.copyOf(ends)) {
                if (end.host.equals(this)) {
                    end.isClosed = true;
                    ends.remove(end);
                }
            }
        }

        private void dial(String url, LinkConnection connection) {
            Host target = host(PeerUrl.of(url).port());
            run(
                    latency(),
                    () -> {
                        if (cuts.contains(List.of(this, target))
                                || cuts.contains(List.of(target, this))
                                || (!target.isUp() && !target.refuses)) {
                            run(2 * SECOND, () -> connection.closed("timeout"));
                        } else if (target.isUp()) {
                            target.run(0, () -> target.accept(this, connection));
                        } else {
                            connection.refused("refused");
                        }
                    });
        }

        private void accept(Host caller, LinkConnection calling) {
            LinkConnection called = links().accept(caller.id, calling.sessionId(), calling.lane());
            if (called == null) {
                boolean isEmpty = !links().hasReplicas();
                caller.run(
                        latency(),
                        isEmpty ? () -> calling.refused("404") : () -> calling.closed("409"));
                return;
            }
            End near = new End(this, called);
            End far = new End(caller, calling);
            near.other = far;
            far.other = near;
            near.send(RESPONSE);
            called.opened(near);
        }
    }

    /** One end of a connection, with the bytes that it has sent. */
    private final class End implements LinkWire {
        private record Piece(byte[] bytes, long dueNanos) {}

        final Host host;
        final LinkConnection connection;
        final Deque<Piece> underWay = new ArrayDeque<>();
        End other = this;
        boolean isClosed;
        private long unsentBytes;
        private long freeNanos;

        End(Host host, LinkConnection connection) {
            this.host = host;
            this.connection = connection;
            ends.add(this);
        }

        @Override
        public ByteBuf allocate(int bytes) {
            return Unpooled.buffer(bytes, bytes);
        }

        @Override
        public boolean isWritable() {
            return unsentBytes < UNSENT_BYTES_MAX;
        }

        @Override
        public void write(ByteBuf frames) {
            if (!isClosed) {
                send(ByteBufUtil.getBytes(frames));
            }
            frames.release();
        }

        void send(byte[] bytes) {
            unsentBytes += bytes.length;
            freeNanos = Math.max(freeNanos, nanos + latency()) + bytes.length * NANOS_PER_BYTE;
            underWay.add(new Piece(bytes, freeNanos));
            after(freeNanos - nanos, this::pump);
        }

        void pump() {
            while (!underWay.isEmpty()
                    && underWay.getFirst().dueNanos() <= nanos
                    && !cuts.contains(List.of(host, other.host))) {
                byte[] bytes = underWay.removeFirst().bytes();
                boolean wasFull = !isWritable();
                unsentBytes -= bytes.length;
                if (wasFull && isWritable()) {
                    host.run(0, connection::writable);
                }
                other.host.run(0, () -> other.arrived(bytes));
            }
        }

        @SuppressWarnings("ReferenceEquality") // the markers
        private void arrived(byte[] bytes) {
            if (isClosed) {
                return;
            }
            if (bytes == RESPONSE) {
                connection.opened(this);
            } else if (bytes == END) {
                close();
            } else {
                int split = random.nextInt(bytes.length);
                connection.received(Unpooled.wrappedBuffer(bytes, 0, split));
                connection.received(Unpooled.wrappedBuffer(bytes, split, bytes.length - split));
                connection.readComplete();
            }
        }

        @Override
        public void flush() {}

        @Override
        public void close() {
            if (!isClosed) {
                isClosed = true;
                ends.remove(this);
                send(END);
                host.run(0, () -> connection.closed("closed"));
            }
        }
    }
}
