package dev.plinth.lab.bench;

import dev.plinth.tools.client.CallFailure;
import dev.plinth.walio.io.Clock;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.random.RandomGenerator;

/**
 * Runs logical clients. Each client makes its next call when the previous one has ended, as far as
 * the pace allows. A client and its latencies belong to the thread of its connection, so there are
 * no locks and no hand-offs, and only the call itself is measured.
 */
final class CallLoop {
    /** Supplies the calls. */
    @FunctionalInterface
    interface Requests {
        /**
         * The next call.
         *
         * @param client number of the client that makes it
         * @param number of the call, from 0
         */
        Call<?> next(int client, long number, RandomGenerator random);
    }

    private final Connections connections;
    private final Clock clock;
    private final Pace pace;
    private final Requests requests;
    private final long total;
    private final int kinds;
    private final List<Latencies[]> latencies = new ArrayList<>();
    private final AtomicLong startedCalls = new AtomicLong();
    private final LongAdder finishedCalls = new LongAdder();

    /**
     * Prepares a run.
     *
     * @param total number of calls
     * @param kinds number of kinds of calls, whose latencies are recorded separately
     */
    CallLoop(
            Connections connections,
            Clock clock,
            Pace pace,
            Requests requests,
            long total,
            int kinds) {
        this.connections = connections;
        this.clock = clock;
        this.pace = pace;
        this.requests = requests;
        this.total = total;
        this.kinds = kinds;
        for (int i = 0; i < connections.threadCount(); i++) {
            latencies.add(newLatencies());
        }
    }

    private Latencies[] newLatencies() {
        Latencies[] latenciesByKind = new Latencies[kinds];
        for (int i = 0; i < kinds; i++) {
            latenciesByKind[i] = new Latencies();
        }
        return latenciesByKind;
    }

    /** Number of calls that have ended so far. Thread-safe. */
    long done() {
        return finishedCalls.sum();
    }

    /** Makes the calls and returns the latencies of each kind. */
    Latencies[] run(int clients, Waiting waiting) throws InterruptedException {
        CountDownLatch working = new CountDownLatch(clients);
        SplittableRandom seeds = new SplittableRandom(1); // Each run draws the same keys.
        for (int i = 0; i < clients; i++) {
            Client client = new Client(i, connections.connection(i), seeds.split(), working);
            client.loop.execute(client::next);
        }
        waiting.await(working, this::done, total);
        Latencies[] merged = newLatencies();
        for (Latencies[] ofThread : latencies) {
            for (int kind = 0; kind < kinds; kind++) {
                merged[kind].add(ofThread[kind]);
            }
        }
        return merged;
    }

    private final class Client extends ClientCall.Listener<Boolean> {
        private final int index;
        private final EventLoop loop;
        private final Channel channel;
        private final Latencies[] latenciesByKind;
        private final RandomGenerator random;
        private final CountDownLatch working;
        private Latencies currentLatencies;
        private long beginNanos;
        private long answeredNanos;

        /** Whether the latency ends with the response, as for streams, and not with the call. */
        private boolean endsWithResponse;

        Client(
                int index,
                Connections.Connection connection,
                RandomGenerator random,
                CountDownLatch working) {
            this.index = index;
            this.loop = connection.loop();
            this.channel = connection.client().direct();
            this.latenciesByKind = latencies.get(connection.thread());
            this.currentLatencies = latenciesByKind[0];
            this.random = random;
            this.working = working;
        }

        void next() {
            long number = startedCalls.getAndIncrement();
            if (number >= total) {
                working.countDown();
                return;
            }
            long now = clock.monotonicNanos();
            long due = pace.reserve(now);
            if (due - now > 0) {
                var _ = loop.schedule(() -> begin(number, due), due - now, TimeUnit.NANOSECONDS);
            } else {
                begin(number, due);
            }
        }

        private void begin(long number, long due) {
            Call<?> call = requests.next(index, number, random);
            currentLatencies = latenciesByKind[call.kind()];
            beginNanos = pace.isSteady() ? due : clock.monotonicNanos();
            start(call);
        }

        private <Q> void start(Call<Q> call) {
            endsWithResponse = call.method().getType() == MethodType.BIDI_STREAMING;
            ClientCall<Q, Boolean> started = channel.newCall(call.method(), CallOptions.DEFAULT);
            started.start(this, new Metadata());
            started.request(Integer.MAX_VALUE);
            started.sendMessage(call.request());
            started.halfClose();
        }

        @Override
        public void onMessage(Boolean response) {
            answeredNanos = clock.monotonicNanos();
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            if (status.isOk()) {
                currentLatencies.record(
                        beginNanos, endsWithResponse ? answeredNanos : clock.monotonicNanos());
            } else {
                currentLatencies.failed(CallFailure.of(status).text());
            }
            finishedCalls.increment();
            if (status.isOk()) {
                next();
            } else {
                // A call that fails at once would otherwise grow the stack.
                loop.execute(this::next);
            }
        }
    }
}
