package dev.plinth.server.sim.admission;

import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FlowCache;
import dev.plinth.server.clients.call.UnreadResponses;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.versions.ClusterVersionMonitor;
import dev.plinth.server.replication.versions.MemberVersionPoller;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;

/** The services of one process of a member, with their open calls and their accounts. */
final class ClientPort {
    private static final int READ_THREADS = 2;

    /** The unread responses of a connection may take such a part of the budget, as in 256 MiB. */
    private static final int UNREAD_BUDGET_PARTS = 3;

    /** A member ends a shortage at the third check, one a second, that finds no waiting watch. */
    private static final long SHORTAGE_END_NANOS = TimeUnit.SECONDS.toNanos(4);

    /** The other end of a connection, and what has arrived from it. */
    record Connection(ClientPort port, Client client, AtomicLong receivedBytes) {}

    final int index;
    final Timeline time;
    final RandomGenerator random;
    final ProcessThreads threads;

    private final MemoryBudget memory;
    private final Fairness fairness;
    private final MethodTable methods;
    private final List<Client> clients = new ArrayList<>();
    private final Set<SimulatedCall> calls = new LinkedHashSet<>();
    private long shortageMayLastUntil;

    /** Call this while the member starts. */
    ClientPort(SimulatedMember member, Timeline time, RandomGenerator random) {
        this.index = member.index();
        this.time = time;
        this.random = random;
        this.threads = new ProcessThreads(member, time, random);
        ServiceContext context = member.up().services(threads.calls);
        double machineLoad = random.nextDouble();
        this.memory = context.memory();
        this.fairness =
                new Fairness(
                        new Fairness.Settings(
                                /* isOn= */ true,
                                List.of(),
                                READ_THREADS,
                                context.limits().requestTimeoutNanos(),
                                () -> machineLoad),
                        threads.calls.timer(),
                        member.clock(),
                        context.measurements().metrics());
        Services services = new Services(context.withScheduler(fairness, Fairness.MAIN), false);
        this.methods =
                new MethodTable(
                        services.methods(_ -> Meter.NONE),
                        _ -> Meter.NONE,
                        context.limits().messageBytesMax());
        keepUp(member, context);
        member.onEnd(this::end);
    }

    /** Services need a cluster version, and an end for the writes that a leader has lost. */
    private void keepUp(SimulatedMember member, ServiceContext context) {
        LocalMember local = context.state().member();
        Log log = context.measurements().log();
        MemberVersionPoller releases =
                new MemberVersionPoller(
                        local, _ -> "3.7.0", threads.calls.reads(), member.clock(), log);
        ClusterVersionMonitor versions = new ClusterVersionMonitor(local, releases, log);
        Runnable turn =
                () -> {
                    member.opened().consensus().expireRequests(member.clock().monotonicNanos());
                    releases.pollIfDue();
                    versions.proposeIfNeeded();
                };
        var _ = threads.calls.timer().scheduleWithFixedDelay(turn, 0, 500, TimeUnit.MILLISECONDS);
    }

    private void end() {
        threads.end();
        openCalls().forEach(SimulatedCall::lost);
    }

    Connection connect() {
        Client client =
                new Client(
                        new Origin("10.0.0.1", clients.size() + 1, ""),
                        null,
                        null,
                        new UnreadResponses(memory.limitBytes() / UNREAD_BUDGET_PARTS),
                        new FlowCache(),
                        new AtomicLong(),
                        new AtomicInteger(),
                        new AtomicBoolean(),
                        /* activity= */ null);
        clients.add(client);
        return new Connection(this, client, new AtomicLong());
    }

    Call.Handler handler(MethodDescriptor<?, ?> method) {
        return Objects.requireNonNull(methods.find(method)).handler();
    }

    void opened(SimulatedCall call) {
        calls.add(call);
    }

    void closed(SimulatedCall call) {
        calls.remove(call);
    }

    List<SimulatedCall> openCalls() {
        return List.copyOf(calls);
    }

    /** Notes that a watch no longer waits: it has got a message, or its client has left. */
    void watchStoppedWaiting() {
        shortageMayLastUntil = time.now() + SHORTAGE_END_NANOS;
    }

    boolean mayHaveShortageOfEvents() {
        return time.now() < shortageMayLastUntil;
    }

    boolean hasCallsThatWaitForMemory() {
        // The budget does not count the watches that wait for room for their events.
        return memory.waitingCalls() > 0 || calls.stream().anyMatch(SimulatedCall::waitsForEvents);
    }

    /**
     * Checks that clients hold no more than the messages that they have not taken, and no turn. The
     * accounts do not say whose memory it is, so this needs a moment in which the member only waits
     * for its clients.
     *
     * @return whether this is such a moment, and a client holds something
     */
    boolean checkPausedCalls() {
        if (!threads.isIdle() || !calls.stream().allMatch(SimulatedCall::waitsForClient)) {
            return false;
        }
        long untaken = calls.stream().mapToLong(SimulatedCall::untakenMessageBytes).sum();
        long held = memory.chargedBytes(Use.READS);
        if (held > untaken) {
            throw new Violation(
                    "paused clients",
                    "member %d holds %d bytes for responses of which %d are not taken: %s"
                            .formatted(index, held, untaken, calls));
        }
        if (threads.takenListTurns() > 0) {
            throw new Violation("paused clients", "one holds a list turn of member " + index);
        }
        return held > 0;
    }

    /** The accounts that are not zero. */
    Map<String, Long> openAccounts() {
        Map<String, Long> accounts = new LinkedHashMap<>();
        for (Use use : Use.values()) {
            accounts.put(use.name().toLowerCase(Locale.ROOT), memory.chargedBytes(use));
        }
        accounts.put("pools", memory.takenFromPoolsBytes());
        accounts.put("calls that wait for memory", (long) memory.waitingCalls());
        accounts.put("scheduler", fairness.load());
        accounts.put("list turns", (long) threads.takenListTurns());
        accounts.put("blocked threads", (long) threads.blockedTasks());
        accounts.put("open calls", (long) calls.size());
        for (Client client : clients) {
            accounts.merge("abandoned calls", client.abandonedBytes().get(), Long::sum);
            long unread = Objects.requireNonNull(client.unread()).countedBytes();
            accounts.merge("unread responses", unread, Long::sum);
        }
        accounts.values().removeIf(amount -> amount == 0);
        return accounts;
    }
}
