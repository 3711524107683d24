package dev.plinth.server.sim.admission;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.boot.WholeMember.Limits;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.Nemesis;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.campaign.Outcome;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One run with rude clients, whose calls fill the small memory pools of a cluster.
 *
 * <ol>
 *   <li>They come while members crash, pause and lose each other.
 *   <li>The faults end, and more of them come. A polite client now makes a call of each kind, and
 *       each must be served within a bound. It repeats a request only if the others have sent as
 *       much as may wait for memory, because the member cannot yet tell which of them have paused.
 *   <li>All clients leave. Every account of every member must return to zero.
 * </ol>
 *
 * <p>At all times, paused clients may hold only what they have not taken, and a member may end
 * their calls only if others wait.
 */
public final class AdmissionSimulation {
    private static final long STEP_NANOS = 20 * MILLI;
    private static final long HEALING_NANOS_MAX = 120 * SECOND;

    /** Enough for a slow client's longest response, and for writes that were lost to time out. */
    private static final long CALL_NANOS_MAX = 10 * SECOND;

    /**
     * At worst, each rude call gets the memory alone, and keeps it until it counts as paused. That
     * takes this long, plus the time in which a slow client would read what it has taken.
     */
    private static final long NANOS_PER_RUDE_CALL = 4 * SECOND;

    /**
     * Statistics of a run.
     *
     * @param pauseChecks how often the memory of paused clients could be checked
     * @param longestCallNanos the longest that the polite client has waited
     */
    record Totals(
            long hash,
            long simulatedNanos,
            int rudeCalls,
            int evictions,
            int pauseChecks,
            long longestCallNanos) {}

    private final SimulationOptions options;
    private final Timeline time;
    private final RandomGenerator random;
    private final SimulatedMember[] members;
    private final @Nullable ClientPort[] ports;
    private final Nemesis nemesis;
    private final Requests requests;
    private final RudeClients rude;
    private final int budgetBytes;
    private int politeCalls;
    private int pauseChecks;
    private long longestCallNanos;

    /**
     * Runs a seed.
     *
     * @param trace receives the readable trace; null for none
     * @return the simulated nanoseconds
     * @throws Violation at the first property that does not hold
     */
    public static long run(long seed, @Nullable Consumer<String> trace) {
        return outcome(seed, trace).simulatedNanos();
    }

    /** The same for a campaign, which also compares two runs. */
    public static Outcome outcome(long seed, @Nullable Consumer<String> trace) {
        Totals totals = new AdmissionSimulation(seed, trace).run();
        return new Outcome(totals.simulatedNanos(), totals);
    }

    AdmissionSimulation(long seed, @Nullable Consumer<String> trace) {
        this.random = SimulationOptions.generator(seed, 7000);
        this.options = drawOptions(random);
        this.time = new Timeline(trace);
        int requestBytesMax = (128 + random.nextInt(128)) << 10;
        this.budgetBytes = (2048 + random.nextInt(2048)) << 10;
        List<String> limits =
                List.of(
                        "--max-request-bytes=" + requestBytesMax,
                        "--memory-budget-bytes=" + budgetBytes);
        SimulatedMember.Identity identity =
                (index, url) -> {
                    List<String> flags = new ArrayList<>(options.clusterFlags(index, url));
                    flags.addAll(limits);
                    return flags;
                };
        this.members = new SimulatedMember[options.members()];
        this.ports = new ClientPort[members.length];
        SimulatedNetwork[] network = new SimulatedNetwork[1];
        CommittedLog committed = new CommittedLog();
        for (int i = 0; i < members.length; i++) {
            SimulatedMember member =
                    new SimulatedMember(i, time, options, identity, network, committed, log -> log);
            member.onStart(() -> ports[member.index()] = new ClientPort(member, time, random));
            members[i] = member;
        }
        network[0] = new SimulatedNetwork(time, options, members);
        this.requests = new Requests(random, requestBytesMax);
        this.rude = new RudeClients(time, random, requests);
        this.nemesis = new Nemesis(time, options, members, network[0], this::sendRudeGroup);
        time.tell(() -> members.length + " members with " + limits);
    }

    /**
     * Long values need a log with room for them. More members, and a database that is written after
     * each value, would only cost time.
     */
    private static SimulationOptions drawOptions(RandomGenerator random) {
        int members = random.nextBoolean() ? 1 : 3;
        while (true) {
            SimulationOptions drawn = SimulationOptions.draw(random.nextInt(Integer.MAX_VALUE));
            Limits limits = drawn.limits();
            if (drawn.members() == members
                    && limits.heapBytes() >= 1 << 30
                    && limits.checkpointBytes() >= 1 << 20
                    && limits.flushOperations() >= 20
                    && !limits.isElastic()) {
                return drawn;
            }
        }
    }

    Totals run() {
        try {
            for (SimulatedMember member : members) {
                member.start();
            }
            Requests.setUp().forEach(put -> repeatUntilServed(put, 0));
            suffer();
            servePoliteClient();
            leave();
            return new Totals(
                    time.hash(),
                    time.now(),
                    rude.calls(),
                    rude.evictions(),
                    pauseChecks,
                    longestCallNanos);
        } finally {
            for (SimulatedMember member : members) {
                member.end(End.POWER_LOSS);
            }
        }
    }

    private void suffer() {
        long nanos = options.faultNanos() / 3;
        for (int i = random.nextInt(4); i > 0; i--) {
            time.after(random.nextLong(nanos), this::sendRudeGroup);
        }
        nemesis.start();
        long end = time.now() + nanos;
        var _ = await(nanos + SECOND, () -> time.now() >= end);
        time.tell(() -> "no more faults");
        nemesis.stop();
        writeAtEachMember();
        // A member that has just come back may still start an election.
        time.passUntil(time.now() + 2 * options.electionNanos());
        writeAtEachMember();
    }

    /** A write that is served shows that its member has caught up and has a leader. */
    private void writeAtEachMember() {
        for (int i = 0; i < members.length; i++) {
            repeatUntilServed(Requests.smallWrite(), i);
        }
    }

    private void servePoliteClient() {
        int index = random.nextInt(members.length);
        List<Request> all = new ArrayList<>(requests.oneOfEach());
        Collections.shuffle(all, random);
        for (int i = 0; i < all.size(); i++) {
            if (i == 0 || random.nextInt(5) == 0) {
                rude.sendGroup(port(index));
                var _ = await(random.nextLong(200 * MILLI), () -> false);
            }
            requireServed(
                    all.get(i), index, random.nextInt(8) == 0 ? Conduct.SLOW : Conduct.PROMPT);
        }
    }

    private void leave() {
        time.tell(() -> "all clients leave");
        for (int i = 0; i < members.length; i++) {
            port(i).openCalls().forEach(SimulatedCall::cancel);
        }
        requireZero();
        requireServed(Requests.smallWrite(), 0, Conduct.PROMPT);
        // Each member frees the history by itself, but only the one that is asked says when.
        int index = random.nextInt(members.length);
        long revision = members[0].up().store().currentRevision();
        requireServed(Requests.physicalCompaction(revision), index, Conduct.PROMPT);
        requireZero();
    }

    private void requireZero() {
        for (int i = 0; i < members.length; i++) {
            ClientPort port = port(i);
            if (!await(CALL_NANOS_MAX, () -> port.openAccounts().isEmpty())) {
                Map<String, Long> open = port.openAccounts();
                throw new Violation("accounts", "without clients, member " + i + " has " + open);
            }
        }
    }

    private void sendRudeGroup() {
        int index = random.nextInt(members.length);
        if (members[index].isUp()) {
            rude.sendGroup(port(index));
        }
    }

    private ClientPort port(int index) {
        return Objects.requireNonNull(ports[index]);
    }

    private SimulatedCall start(Request request, int index, Conduct conduct) {
        String name = "polite call " + ++politeCalls;
        SimulatedCall call =
                new SimulatedCall(name, request, port(index).connect(), conduct, _ -> {});
        call.decodeResponses();
        call.start();
        return call;
    }

    /** For the times in which the cluster itself may fail a call. */
    private void repeatUntilServed(Request request, int index) {
        long limit = time.now() + HEALING_NANOS_MAX;
        while (time.now() < limit) {
            if (members[index].isUp()) {
                SimulatedCall call = start(request, index, Conduct.PROMPT);
                if (await(limit - time.now(), () -> call.status() != null)
                        && Objects.requireNonNull(call.status()).isOk()) {
                    return;
                }
            }
            time.passUntil(time.now() + 10 * STEP_NANOS);
        }
        throw new Violation("liveness", "member " + index + " never serves a " + request.name());
    }

    private void requireServed(Request request, int index, Conduct conduct) {
        long begun = time.now();
        long bound = CALL_NANOS_MAX;
        for (SimulatedCall open : port(index).openCalls()) {
            bound += NANOS_PER_RUDE_CALL + open.conduct().readingNanos(Requests.RESPONSE_BYTES_MAX);
        }
        SimulatedCall call = awaitEnd(request, index, conduct, begun + bound);
        while (isRefusedAtTheLimit(call, index)) {
            var _ = await(SECOND, () -> false);
            call = awaitEnd(request, index, conduct, begun + bound);
        }
        longestCallNanos = Math.max(longestCallNanos, time.now() - begun);
        Status status = call.status();
        if (status == null) {
            call.cancel();
        } else if (!status.isOk()) {
            throw new Violation("polite client", call + " fails with " + status);
        } else if (call.pairs() != request.pairs()) {
            throw new Violation("polite client", call + " gets " + call.pairs() + " pairs");
        }
    }

    /** Makes a call, and waits until it has ended, or until a watch has all its events. */
    private SimulatedCall awaitEnd(Request request, int index, Conduct conduct, long deadline) {
        SimulatedCall call = start(request, index, conduct);
        BooleanSupplier hasEnded =
                () -> call.status() != null || (call.isWatch() && call.pairs() >= request.pairs());
        if (!await(deadline - time.now(), hasEnded)) {
            throw new Violation("polite client", call + " is not served within its bound");
        }
        return call;
    }

    /** Whether a call has met the limit that the manual states for requests that wait. */
    private boolean isRefusedAtTheLimit(SimulatedCall call, int index) {
        Status status = call.status();
        long sent = call.sentBytes();
        for (SimulatedCall open : port(index).openCalls()) {
            sent += open.sentBytes();
        }
        return status != null
                && String.valueOf(status.getDescription()).endsWith("too many wait already")
                && sent > budgetBytes * 2L / 3;
    }

    /** Lets time pass until the condition holds. Returns false if it does not in time. */
    private boolean await(long nanos, BooleanSupplier condition) {
        long limit = time.now() + nanos;
        while (!condition.getAsBoolean()) {
            if (time.now() >= limit) {
                return false;
            }
            time.passUntil(time.now() + STEP_NANOS);
            for (SimulatedMember member : members) {
                pauseChecks += member.isUp() && port(member.index()).checkPausedCalls() ? 1 : 0;
            }
        }
        return true;
    }
}
