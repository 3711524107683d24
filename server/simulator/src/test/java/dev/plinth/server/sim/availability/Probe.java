package dev.plinth.server.sim.availability;

import com.google.protobuf.ByteString;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.mvcc.watch.WatchRequest;
import dev.plinth.mvcc.watch.WatchSink;
import dev.plinth.mvcc.watch.WatchStream;
import dev.plinth.server.sim.Operation;
import dev.plinth.server.sim.SimulatedClient;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.StoreSlot;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Workload;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A client that stays with one member, and finds out whether that member serves every kind of call.
 * In each round it grants a lease, writes a key, waits for the watch event, reads the key and
 * renews the lease. A call that fails or takes too long starts the count of rounds again.
 */
final class Probe {
    private static final int ROUNDS = 3;
    private static final long TTL_SECONDS = 2;
    private static final long POLL_NANOS = 20 * SimulationOptions.MILLI;

    private enum Step {
        GRANT,
        WRITE,
        WATCH,
        READ,
        RENEWAL
    }

    private final Timeline time;
    private final StoreSlot member;
    private final SimulatedClient client;
    private final Workload workload;
    private final long patienceNanos;
    private final long pauseNanos;
    private int servedRounds;
    private Step lastUnserved = Step.GRANT;

    Probe(
            Timeline time,
            SimulationOptions options,
            StoreSlot member,
            SimulatedClient client,
            Workload workload) {
        this.time = time;
        this.member = member;
        this.client = client;
        this.workload = workload;
        this.patienceNanos = options.electionNanos();
        this.pauseNanos = options.electionNanos() / 2;
    }

    void start() {
        new Round().grant();
    }

    /** Whether the member has served several rounds in a row. The probe then stops. */
    boolean isServed() {
        return servedRounds == ROUNDS;
    }

    /** Whether a change of the membership that was still under way has removed the member. */
    boolean isRemoved() {
        return !member.isEnrolled();
    }

    @Override
    public String toString() {
        return "member %d serves no %s".formatted(member.index(), lastUnserved);
    }

    private final class Round implements WatchSink {
        private final int life = member.life();
        private @Nullable WatchStream stream;
        private long watchedRevision;
        private boolean isOver;

        void grant() {
            Operation grant = workload.grant(client.number(), TTL_SECONDS, time.now());
            call(Step.GRANT, grant, () -> write(grant));
        }

        private void write(Operation grant) {
            member.call(life, this::watch);
            Operation put = workload.registerPut(client.number(), time.now());
            call(
                    Step.WRITE,
                    put,
                    () ->
                            await(
                                    Step.WATCH,
                                    () -> watchedRevision >= put.revision(),
                                    () -> read(grant)));
        }

        private void watch() {
            if (!isOver) {
                ByteString key = Workload.register(0);
                WatchStream opened = member.store().watchHub().open(this);
                stream = opened;
                var _ = opened.watch(new WatchRequest(0, key.toByteArray(), null, 0, false, false));
            }
        }

        private void read(Operation grant) {
            call(Step.READ, Workload.registerGet(client.number(), time.now()), () -> renew(grant));
        }

        private void renew(Operation grant) {
            Operation renewal = Workload.renewal(client.number(), grant, time.now());
            call(Step.RENEWAL, renewal, () -> end(servedRounds + 1));
        }

        private void call(Step step, Operation operation, Runnable next) {
            client.send(operation, member);
            await(step, operation::isSuccessful, next);
        }

        private void await(Step step, BooleanSupplier isDone, Runnable next) {
            poll(step, isDone, next, time.now() + patienceNanos);
        }

        private void poll(Step step, BooleanSupplier isDone, Runnable next, long deadline) {
            if (isDone.getAsBoolean()) {
                next.run();
            } else if (time.now() < deadline) {
                time.after(POLL_NANOS, () -> poll(step, isDone, next, deadline));
            } else {
                lastUnserved = step;
                end(0);
            }
        }

        private void end(int served) {
            isOver = true;
            servedRounds = served;
            WatchStream open = stream;
            if (open != null) {
                member.call(life, open::close);
            }
            if (!isServed() && !isRemoved()) {
                time.after(pauseNanos, Probe.this::start);
            }
        }

        @Override
        public void created(long id, long currentRevision) {}

        @Override
        public boolean events(long id, WatchEvents events, long revision) {
            watchedRevision = revision;
            return true;
        }

        @Override
        public boolean progress(long id, long revision) {
            return true;
        }

        @Override
        public boolean compacted(long id, long compactRevision) {
            return true;
        }

        @Override
        public void flush() {}
    }
}
