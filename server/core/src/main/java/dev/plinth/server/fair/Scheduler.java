package dev.plinth.server.fair;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;

/**
 * Shares the lanes of a process by cost: between keyspaces, then their users, then connections.
 *
 * <p>Everything behind the scheduler serves calls in their order of arrival. So it keeps those
 * queues short, with a {@link Window} for each lane, and lets the rest wait here in a fair order
 * ({@link Account}). A party that is within its share of the window starts at once even if the
 * window is full. So neither a flood nor calls that are stuck keep it out.
 *
 * <p>The windows apply only while somebody could suffer ({@link Guard}). Otherwise, everything
 * starts at once, and a busy connection takes tickets only for samples ({@link Party#sample}).
 *
 * <p>Any thread. No ticket is called with the lock held.
 */
public final class Scheduler {
    /** In each lane. Beyond that, only parties below their share of it may add more. */
    static final int WAITING_MAX = 1 << 14;

    static final int SKIPPERS_MAX = 4;

    /** One write is being copied while the other is synced. */
    private static final int WRITES_MIN = 2;

    private static final long IDLE_NANOS = 60_000_000_000L;

    /** How long a request that has its turn may take to arrive. Later, it needs another turn. */
    private static final long ARRIVAL_NANOS = 500_000_000;

    private static final List<Lane> LANES = List.of(Lane.values());

    /** Ends the {@link Pauses}. */
    public interface Alarm {
        /** Runs a short task later. It is called with the lock held, and must not block. */
        void after(long nanos, Runnable task);
    }

    private final LongSupplier clock;
    private final long patienceNanos;
    private final Party root;
    private final Map<Lane, Window> windows = new EnumMap<>(Lane.class);

    private final Guard guard = new Guard();
    private final Pauses pauses;
    private final RunningWrites writes = new RunningWrites();
    private final QuickWrites quickWrites = new QuickWrites();
    private long sweptNanos;

    /** The running tickets whose requests have yet to arrive. */
    private final Set<Ticket> arriving = new LinkedHashSet<>();

    /**
     * @param clock monotonic nanoseconds
     * @param machineLoad the busy part of the processors since the last call; negative if unknown
     * @param threads how many reads or computations can make progress at a time
     * @param patienceNanos how long a write may wait
     */
    public Scheduler(
            LongSupplier clock,
            Alarm alarm,
            DoubleSupplier machineLoad,
            int threads,
            long patienceNanos) {
        this.clock = clock;
        this.pauses =
                new Pauses(
                        machineLoad,
                        (keyspace, nanos) -> alarm.after(nanos, () -> resume(keyspace)));
        this.patienceNanos = patienceNanos;
        this.sweptNanos = clock.getAsLong();
        for (Lane lane : LANES) {
            int callsMin = lane == Lane.WRITES ? WRITES_MIN : Math.max(2, threads);
            windows.put(lane, new Window(callsMin, sweptNanos));
        }
        this.root = new Party(this, null, "");
    }

    private Window windowOf(Lane lane) {
        Window window = Objects.requireNonNull(windows.get(lane));
        boolean runsSingly = guard.hasPileVictim() && quickWrites.areSeen();
        window.isStrict =
                lane == Lane.WRITES && (guard.isShared() || runsSingly) && pauses.isMachineBusy();
        return window;
    }

    long nowNanos() {
        return clock.getAsLong();
    }

    /**
     * Adds a keyspace.
     *
     * @param othersCost the total cost of what other members have written to its log; quick
     */
    public synchronized Party open(String name, LongSupplier othersCost) {
        Party keyspace = new Party(this, root, name);
        keyspace.log = new SharedLog(othersCost, nowNanos());
        root.children.put(name, keyspace);
        return keyspace;
    }

    /**
     * Removes a keyspace, and drops its waiting tickets. Later ones are refused. Its running ones
     * no longer count, because the threads that would end them may have stopped.
     */
    public void close(Party keyspace) {
        long now = nowNanos();
        List<Ticket> dropped = new ArrayList<>();
        List<Ticket> started = new ArrayList<>();
        synchronized (this) {
            LANES.forEach(lane -> keyspace.account(lane).collectWaiting(dropped));
            dropped.forEach(this::takeOut);
            writes.removeAllOf(keyspace);
            keyspace.remove();
            root.load -= keyspace.load;
            keyspace.load = 0;
            for (Lane lane : LANES) {
                keyspace.account(lane).writeOff();
                startWaiting(root.account(lane), started, now);
            }
        }
        dropped.forEach(ticket -> ticket.dropped(/* isLate= */ false));
        started.forEach(Ticket::started);
    }

    /** Whether tickets may have to wait. */
    public boolean isGuarding() {
        return guard.isOn();
    }

    Ticket.Entry enter(Ticket ticket, Party connection, Lane lane, long cost, boolean isVital) {
        long now = nowNanos();
        synchronized (this) {
            if (ticket.account != null || cost <= 0 || connection.level != Party.CONNECTION) {
                throw new IllegalArgumentException("a ticket in use, no cost, or no connection");
            }
            guard.lookForVictim(connection, cost, root.load, now);
            Account account = connection.account(lane);
            Account all = root.account(lane);
            Window window = windowOf(lane);
            lookForPile(lane, cost, now);
            boolean skips = isVital && connection.above(Party.USER).skippers < SKIPPERS_MAX;
            boolean starts =
                    skips
                            || (!guard.isOn() && all.waiting == 0)
                            || account.letsPass(cost, window)
                            || account.fitsBesideLargeWrites(cost);
            if (connection.above(Party.KEYSPACE).isGone() || (!starts && isFull(account, all))) {
                return Ticket.Entry.REFUSED;
            }
            ticket.account = account;
            ticket.cost = cost;
            ticket.hasSkipped = skips;
            addLoad(connection, ticket, 1);
            if (starts) {
                start(ticket, now);
                return Ticket.Entry.STARTED;
            }
            ticket.sinceNanos = now;
            account.enqueue(ticket);
            window.heldBack();
            return Ticket.Entry.WAITING;
        }
    }

    private void lookForPile(Lane lane, long cost, long now) {
        if (lane == Lane.WRITES
                && cost >= Costs.LARGE
                && !root.account(lane).hasRoom(cost, windowOf(lane))) {
            guard.largeWritesPileUp(now);
        }
    }

    private static boolean isFull(Account account, Account all) {
        // A stream has one ticket at most, and its events cannot be refused.
        return account.lane != Lane.DELIVERIES
                && all.waiting >= WAITING_MAX
                && account.waiting + 1 > account.share() * WAITING_MAX;
    }

    private static void addLoad(Party connection, Ticket ticket, int sign) {
        for (Party party = connection; party != null; party = party.parent) {
            party.load += sign * ticket.cost;
        }
        if (ticket.hasSkipped) {
            connection.above(Party.USER).skippers += sign;
        }
    }

    /** Hears of a call that takes no ticket. */
    synchronized void notice(Party connection, long cost, long nowNanos) {
        guard.lookForVictim(connection, cost, root.load, nowNanos);
    }

    private void start(Ticket ticket, long now) {
        Account account = Objects.requireNonNull(ticket.account);
        Account all = root.account(account.lane);
        Window window = windowOf(account.lane);
        if (all.waiting > 0) {
            account.charge(ticket.cost, window);
        }
        boolean isLight = all.runningCost < Window.COST_MIN || all.running < window.callsMin;
        account.run(ticket);
        if (ticket.isWaiting) {
            account.dequeue(ticket);
        }
        if (ticket.isEarly) {
            arriving.add(ticket);
        } else if (account.lane == Lane.WRITES) {
            writes.add(ticket);
        }
        ticket.sinceNanos = now;
        ticket.lightLoad = isLight ? all.runningCost : 0;
    }

    boolean goesOnAt(Ticket ticket, long realCost) {
        long now = nowNanos();
        synchronized (this) {
            if (ticket.account != null && !ticket.isWaiting && realCost <= 2 * ticket.cost) {
                endArrival(ticket);
                ticket.sinceNanos = now;
                if (ticket.account.lane == Lane.WRITES
                        && !ticket.account.party.above(Party.KEYSPACE).isGone()) {
                    writes.remove(ticket);
                    writes.add(ticket);
                }
                return true;
            }
        }
        leave(ticket, /* isMeasured= */ false);
        return false;
    }

    private void endArrival(Ticket ticket) {
        if (ticket.isEarly) {
            ticket.isEarly = false;
            arriving.remove(ticket);
        }
    }

    void leave(Ticket ticket, boolean isMeasured) {
        long now = nowNanos();
        List<Ticket> started;
        synchronized (this) {
            Account account = ticket.account;
            if (account == null) {
                return;
            }
            Account all = root.account(account.lane);
            boolean hasRun = !ticket.isWaiting && !ticket.hasSkipped;
            // A write that was refused or given up has gone through the log all the same.
            if (hasRun && !ticket.isEarly && account.lane == Lane.WRITES) {
                Account keyspace = account.party.above(Party.KEYSPACE).account(Lane.WRITES);
                pauses.wrote(keyspace, ticket, windowOf(Lane.WRITES), guard, now);
            }
            if (hasRun && isMeasured) {
                measure(ticket, account, all.waiting > 0, now);
            }
            takeOut(ticket);
            guard.review(now);
            if (all.waiting == 0) {
                return;
            }
            started = new ArrayList<>();
            startWaiting(account, started, now);
            forgetLostWrites(started, now);
        }
        started.forEach(Ticket::started);
    }

    /**
     * A write that was sent to a leader that has died runs until its timeout. It must not block
     * writes that the new leader could accept. On a disk that is this slow, the window only widens.
     */
    private void forgetLostWrites(List<Ticket> started, long now) {
        long limit = windowOf(Lane.WRITES).lostNanos();
        for (Ticket oldest = writes.oldest();
                oldest != null
                        && now - oldest.sinceNanos >= limit
                        && root.account(Lane.WRITES).waiting > 0;
                oldest = writes.oldest()) {
            Account account = Objects.requireNonNull(oldest.account);
            takeOut(oldest);
            startWaiting(account, started, now);
        }
    }

    private void measure(Ticket ticket, Account account, boolean hasWaiters, long now) {
        Window window = windowOf(account.lane);
        if (account.lane == Lane.WRITES) {
            SharedLog log = Objects.requireNonNull(account.party.above(Party.KEYSPACE).log);
            window.othersWrote(log.wrote(ticket.cost));
            window.wrote(ticket, root.account(Lane.WRITES).running == 1, now);
            quickWrites.wrote(ticket, now);
            if (log.crowdsOthers(now)) {
                guard.crowdsOthers(now);
            }
        }
        window.done(ticket, hasWaiters, now);
    }

    private void resume(Account keyspace) {
        long now = nowNanos();
        List<Ticket> started = new ArrayList<>();
        synchronized (this) {
            if (pauses.ends(keyspace, now)) {
                startWaiting(keyspace, started, now);
            }
            if (started.size() > 1 && keyspace.runningCost > 2 * Window.COST_MIN) {
                // The first ones share a sync with the rest, so they would raise the base.
                started.forEach(ticket -> ticket.lightLoad = 0);
            }
        }
        started.forEach(Ticket::started);
    }

    private void takeOut(Ticket ticket) {
        Account account = Objects.requireNonNull(ticket.account);
        endArrival(ticket);
        writes.remove(ticket);
        if (!account.party.above(Party.KEYSPACE).isGone()) {
            if (ticket.isWaiting) {
                account.dequeue(ticket);
            } else {
                account.finish(ticket);
            }
            addLoad(account.party, ticket, -1);
        }
        ticket.account = null;
    }

    /**
     * Fills the room of a party and of those above it. Afterwards, a keyspace that waits also has a
     * running ticket or a pause, whose end comes here again.
     */
    private void startWaiting(Account account, List<Ticket> started, long now) {
        if (account.parent != null) {
            startWaiting(account.parent, started, now);
        }
        Window window = windowOf(account.lane);
        while (account.waiting > 0) {
            Ticket next = account.next();
            lookForPile(account.lane, next.cost, now);
            Party keyspace = Objects.requireNonNull(next.account).party.above(Party.KEYSPACE);
            if (keyspace.account(account.lane).isPausing
                    || (guard.isOn() && !account.hasRoom(next.cost, window))) {
                return;
            }
            start(next, now);
            started.add(next);
        }
    }

    /** Call this once a second, so that no write waits for ever. */
    public void secondPassed() {
        double load = pauses.readLoad();
        long now = nowNanos();
        List<Ticket> late = new ArrayList<>();
        List<Ticket> started = new ArrayList<>();
        synchronized (this) {
            for (Ticket ticket : List.copyOf(arriving)) {
                if (now - ticket.sinceNanos >= ARRIVAL_NANOS) {
                    Account account = Objects.requireNonNull(ticket.account);
                    takeOut(ticket);
                    startWaiting(account, started, now);
                }
            }
            root.account(Lane.WRITES).collectWaiting(late);
            if (!late.isEmpty()) {
                // A log without a quorum finishes nothing. All other work ends soon.
                windowOf(Lane.WRITES).widenIfStuck(now);
            }
            late.removeIf(ticket -> now - ticket.sinceNanos < patienceNanos);
            late.forEach(this::takeOut);
            forgetLostWrites(started, now);
            guard.review(now);
            pauses.secondPassed(load, readLogs());
            for (Lane lane : LANES) {
                startWaiting(root.account(lane), started, now);
            }
            if (now - sweptNanos >= IDLE_NANOS) {
                sweptNanos = now;
                root.children.values().forEach(keyspace -> forgetIdle(keyspace, now));
            }
        }
        late.forEach(ticket -> ticket.dropped(/* isLate= */ true));
        started.forEach(Ticket::started);
    }

    /** Tells the guard where other members have written since the last call. Returns the cost. */
    private long readLogs() {
        List<Party> used = new ArrayList<>();
        long total = 0;
        for (Party keyspace : root.children.values()) {
            long cost = Objects.requireNonNull(keyspace.log).takeOthersCost();
            total += cost;
            if (cost != 0) {
                used.add(keyspace);
            }
        }
        guard.usedElsewhere(used);
        return total;
    }

    private static void forgetIdle(Party parent, long now) {
        for (Party child : parent.children.values()) {
            if (child.load == 0 && now - child.lastNanos >= IDLE_NANOS) {
                child.remove();
            } else {
                forgetIdle(child, now);
            }
        }
    }

    /** How many tickets wait, by the names of their keyspace and their user. */
    public synchronized Map<List<String>, Integer> waiting() {
        Map<List<String>, Integer> counts = new HashMap<>();
        for (Lane lane : LANES) {
            for (Account keyspace : root.account(lane).waitingBelow()) {
                for (Account user : keyspace.waitingBelow()) {
                    List<String> names = List.of(keyspace.party.name(), user.party.name());
                    counts.merge(names, user.waiting, Integer::sum);
                }
            }
        }
        return counts;
    }

    /** The cost of all tickets that run or wait. */
    public synchronized long load() {
        return root.load;
    }
}
