package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.links.LinkConnection;
import dev.plinth.keyspaces.links.LinkWire;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The TCP connections that members have for their keyspaces. They share the cuts of the main
 * store's network. A cut delays their bytes, and only the end of a connection loses some.
 */
final class Wires {
    private static final long RESEND_NANOS = 200 * SimulationOptions.MILLI;
    private static final long DIAL_NANOS = 2 * SimulationOptions.SECOND;
    private static final int UNSENT_BYTES_MAX = 16 << 10;

    private final World world;
    private final RandomGenerator random;
    private final Set<End> ends = new LinkedHashSet<>();

    /** The machines that do not even refuse a connection while they are down. */
    private final Set<SimulatedMember> silent = new HashSet<>();

    private boolean isFaulty = true;

    Wires(World world) {
        this.world = world;
        this.random = world.newRandom();
    }

    long delay() {
        long mean = isFaulty ? world.options.delayNanos() : 100_000;
        return (mean / 2 + random.nextLong(mean)) * (random.nextInt(50) == 0 ? 10 : 1);
    }

    void heal() {
        isFaulty = false;
    }

    boolean isCut(SimulatedMember one, SimulatedMember other) {
        return world.network.isCut(one.index(), other.index())
                || world.network.isCut(other.index(), one.index());
    }

    /** Completes in the caller's process, with what the function returns in the target's. */
    <T> CompletableFuture<T> request(
            KeyspaceProcess caller,
            @Nullable SimulatedMember target,
            long timeoutNanos,
            Function<KeyspaceProcess, T> serve) {
        CompletableFuture<T> response = new CompletableFuture<>();
        caller.after(timeoutNanos, () -> response.completeExceptionally(new TimeoutException()));
        KeyspaceProcess called = target == null ? null : world.process(target);
        if (called == null) {
            caller.after(delay(), () -> response.completeExceptionally(new IOException("refused")));
        } else if (!isCut(caller.machine, called.machine)) {
            called.after(
                    delay(),
                    () -> {
                        T result = serve.apply(called);
                        if (!isCut(caller.machine, called.machine)) {
                            caller.after(delay(), () -> response.complete(result));
                        }
                    });
        }
        return response;
    }

    void dial(KeyspaceProcess caller, String url, LinkConnection calling) {
        SimulatedMember target = world.machineAt(url);
        KeyspaceProcess called = target == null ? null : world.process(target);
        if (target != null
                && (isCut(caller.machine, target) || (called == null && silent.contains(target)))) {
            caller.after(DIAL_NANOS, () -> calling.closed("timeout"));
        } else if (called == null) {
            caller.after(delay(), () -> calling.refused("refused"));
        } else {
            called.after(delay(), () -> accept(caller, calling, called));
        }
    }

    private void accept(KeyspaceProcess caller, LinkConnection calling, KeyspaceProcess called) {
        KeyspaceProcess.Parts parts = called.started();
        if (parts == null || !parts.links().hasReplicas()) {
            caller.after(delay(), () -> calling.refused("404"));
            return;
        }
        LinkConnection accepted =
                parts.links().accept(caller.view().memberId(), calling.sessionId(), calling.lane());
        if (accepted == null) {
            caller.after(delay(), () -> calling.closed("409"));
            return;
        }
        End near = new End(called, accepted);
        End far = new End(caller, calling);
        near.other = far;
        far.other = near;
        near.send(0, () -> calling.opened(far));
        accepted.opened(near);
    }

    /** Resets a member's connections, and loses what is on its way. */
    void reset(SimulatedMember machine) {
        for (End end : List.copyOf(ends)) {
            if (end.process.machine.equals(machine)) {
                end.underWay.clear();
                end.close();
            }
        }
    }

    /** Either its kernel closes the connections, or nothing tells the others. */
    void ended(KeyspaceProcess process) {
        if (random.nextBoolean()) {
            silent.remove(process.machine);
            reset(process.machine);
        } else {
            silent.add(process.machine);
            ends.removeIf(end -> end.process.equals(process));
        }
    }

    private record Piece(int bytes, long dueAt, Runnable joiner) {}

    /** One end of a connection, with what it has sent. */
    private final class End implements LinkWire {
        final KeyspaceProcess process;
        final LinkConnection connection;
        final Deque<Piece> underWay = new ArrayDeque<>();
        End other = this;

        private boolean isClosed;
        private long unsentBytes;
        private long lastDueAt;

        End(KeyspaceProcess process, LinkConnection connection) {
            this.process = process;
            this.connection = connection;
            ends.add(this);
        }

        void send(int bytes, Runnable joiner) {
            unsentBytes += bytes;
            lastDueAt = Math.max(lastDueAt, world.time.now() + delay());
            underWay.add(new Piece(bytes, lastDueAt, joiner));
            other.process.after(lastDueAt - world.time.now(), this::deliver);
        }

        /** Runs in the receiver's process. */
        private void deliver() {
            if (world.network.isCut(process.machine.index(), other.process.machine.index())) {
                if (!other.isClosed && !underWay.isEmpty()) {
                    other.process.after(RESEND_NANOS, this::deliver);
                }
                return;
            }
            while (!underWay.isEmpty() && underWay.getFirst().dueAt() <= world.time.now()) {
                Piece piece = underWay.removeFirst();
                boolean wasFull = !isWritable();
                unsentBytes -= piece.bytes();
                if (wasFull && isWritable()) {
                    process.after(0, connection::writable);
                }
                if (!other.isClosed) {
                    piece.joiner().run();
                }
            }
        }

        private void read(byte[] bytes) {
            int split = random.nextInt(bytes.length);
            connection.received(Unpooled.wrappedBuffer(bytes, 0, split));
            connection.received(Unpooled.wrappedBuffer(bytes, split, bytes.length - split));
            connection.readComplete();
        }

        @Override
        public ByteBuf allocate(int bytes) {
            return Unpooled.wrappedBuffer(new byte[bytes]).clear();
        }

        @Override
        public boolean isWritable() {
            return unsentBytes < UNSENT_BYTES_MAX;
        }

        @Override
        public void write(ByteBuf frames) {
            byte[] bytes = ByteBufUtil.getBytes(frames);
            frames.release();
            if (!isClosed) {
                send(bytes.length, () -> other.read(bytes));
            }
        }

        @Override
        public void flush() {}

        @Override
        public void close() {
            if (!isClosed) {
                isClosed = true;
                ends.remove(this);
                send(0, other::close);
                process.after(0, () -> connection.closed("closed"));
            }
        }
    }
}
