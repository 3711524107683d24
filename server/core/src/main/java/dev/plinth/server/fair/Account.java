package dev.plinth.server.fair;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * What runs and waits of one party in one lane, including the parties below it.
 *
 * <p>Siblings take turns by start-time fair queuing: each has a tag that grows by the cost of what
 * it starts, and they wait in a {@link Line}. Tags grow only while somebody waits, so nobody pays
 * later for what it used alone, and a pause earns no credit.
 *
 * <p>Guarded by the scheduler's lock. The methods that change something begin at a connection.
 */
final class Account implements Comparable<Account> {
    /**
     * How many windows or calls a tag may be ahead of the others, which then catch up. Overtaking
     * allows more ({@link Line#lead}).
     */
    private static final int LEAD_MAX = 4;

    /** So few that a crowd of small ones gains little by passing the line. */
    private static final int FEW_WRITES = 4;

    /**
     * A keyspace may run this much of writes, however small its share is. They then share a sync
     * and their messages, which cost far more than a small write. With one write at a time for
     * each, hundreds of keyspaces would complete the fewest calls when the most are waiting.
     */
    private static final long BATCH_COST = Window.COST_MIN / 2;

    final Party party;
    final @Nullable Account parent;
    final Lane lane;

    long runningCost;
    int running;
    int waiting;

    // Only for a keyspace; see Pauses.
    boolean isPausing;
    long pauseBeginNanos;
    long pauseEndNanos;

    /** What ran when the pause began. */
    long pausedCost;

    long tag;

    /** The cost of its next ticket, while it is in its parent's line. */
    long nextCost;

    private int busyChildren;

    /** Orders equal tags. */
    private long number;

    /** The lowest tag with which a child can begin to wait. */
    private long childTagMin;

    private long childNumbers;

    // Null until something waits.
    private @Nullable Line waitingChildren;
    private @Nullable SequencedSet<Ticket> tickets;

    Account(Party party, @Nullable Account parent, Lane lane) {
        this.party = party;
        this.parent = parent;
        this.lane = lane;
    }

    @Override
    public int compareTo(Account other) {
        return tag != other.tag ? Long.compare(tag, other.tag) : Long.compare(number, other.number);
    }

    private boolean isBusy() {
        return running + waiting > 0;
    }

    /** Its part of the whole, if all that are busy now get the same at each level. */
    double share() {
        return parent == null ? 1 : parent.share() / (parent.busyChildren + (isBusy() ? 0 : 1));
    }

    /**
     * Whether a ticket fits into this party's part of the window. The process and the keyspaces may
     * exceed theirs by one call, so that large calls start too. Users and connections may not,
     * because a client can have any number of them.
     */
    boolean hasRoom(long cost, Window window) {
        if (parent == null) {
            return window.hasRoom(running, runningCost);
        }
        double room = share() * window.cost();
        if (party.level != Party.KEYSPACE) {
            return runningCost + cost <= room;
        }
        return runningCost < room || (lane == Lane.WRITES && runningCost + cost <= BATCH_COST);
    }

    /** Whether a new ticket has room at some level, with nobody of that party waiting for it. */
    boolean letsPass(long cost, Window window) {
        return waiting == 0
                && !isPausing
                && (hasRoom(cost, window) || (parent != null && parent.letsPass(cost, window)));
    }

    /**
     * Beside many connections, no share of the window has room for a small write. It must not wait
     * for a much larger one of its keyspace all the same, whose client may be slow to send it.
     * Writes of one size never let each other pass, so a flood cannot escape its pause this way.
     */
    boolean fitsBesideLargeWrites(long cost) {
        if (lane != Lane.WRITES || cost >= Costs.LARGE || isBusy()) {
            return false;
        }
        Account keyspace = party.above(Party.KEYSPACE).account(lane);
        return keyspace.running < FEW_WRITES
                && keyspace.runningCost >= Math.max(Costs.LARGE, FEW_WRITES * cost);
    }

    /** Counts tickets that begin (1) or cease (-1) to run and to wait. */
    private void count(int runs, int waits, long cost) {
        boolean wasBusy = isBusy();
        running += runs;
        runningCost += runs * cost;
        waiting += waits;
        if (parent == null) {
            return;
        }
        if (wasBusy != isBusy()) {
            parent.busyChildren += wasBusy ? -1 : 1;
        }
        if (waits > 0 && waiting == 1) {
            tag = Math.max(tag, parent.childTagMin);
            parent.lineUp(this);
        } else if (waits < 0 && waiting == 0) {
            parent.waitingChildren().remove(this);
        }
        parent.count(runs, waits, cost);
    }

    private Line waitingChildren() {
        if (waitingChildren == null) {
            waitingChildren = new Line();
        }
        return waitingChildren;
    }

    private void lineUp(Account child) {
        child.number = childNumbers++;
        waitingChildren().add(child);
    }

    void run(Ticket ticket) {
        count(1, 0, ticket.cost);
    }

    void finish(Ticket ticket) {
        count(-1, 0, ticket.cost);
    }

    /** Takes all that runs of this keyspace out of the process's account. Nothing may wait. */
    void writeOff() {
        if (parent != null && isBusy()) {
            parent.running -= running;
            parent.runningCost -= runningCost;
            parent.busyChildren--;
            running = 0;
            runningCost = 0;
        }
    }

    void enqueue(Ticket ticket) {
        if (tickets == null) {
            tickets = new LinkedHashSet<>();
        }
        tickets.add(ticket);
        ticket.isWaiting = true;
        count(0, 1, 0);
        updateNextCost();
    }

    void dequeue(Ticket ticket) {
        Objects.requireNonNull(tickets).remove(ticket);
        ticket.isWaiting = false;
        count(0, -1, 0);
        updateNextCost();
    }

    private void updateNextCost() {
        if (parent == null) {
            return;
        }
        long cost = waiting > 0 ? next().cost : nextCost;
        if (cost != nextCost) {
            parent.waitingChildren().remove(this);
            nextCost = cost;
            parent.waitingChildren().add(this);
        }
        parent.updateNextCost();
    }

    /** Advances the tags for a ticket that starts while some wait. */
    void charge(long cost, Window window) {
        if (parent == null) {
            return;
        }
        Line rivals = parent.waitingChildren();
        long least = Math.max(parent.childTagMin, rivals.lowestTag(tag));
        long lead = Math.max(rivals.lead(), LEAD_MAX * Math.max(cost, window.cost()));
        // A stream of newcomers would otherwise hold the lowest tag for ever, and starve the rest.
        // At half the pace of the tags, a small newcomer still overtakes the large ones.
        parent.childTagMin = least + cost / (2L * Math.max(1, parent.busyChildren));
        if (waiting > 0) {
            rivals.starts(this, cost);
            rivals.remove(this);
            tag = Math.min(tag, least + lead) + cost;
            parent.lineUp(this);
        } else {
            tag = Math.clamp(tag, least, least + lead) + cost;
        }
        parent.charge(cost, window);
    }

    /** The ticket whose turn is next. One must wait. */
    Ticket next() {
        return tickets != null ? tickets.getFirst() : waitingChildren().first().next();
    }

    void collectWaiting(List<Ticket> all) {
        if (tickets != null) {
            all.addAll(tickets);
        }
        waitingBelow().forEach(child -> child.collectWaiting(all));
    }

    List<Account> waitingBelow() {
        return waitingChildren == null ? List.of() : waitingChildren.all();
    }

    int countWaitingBelow() {
        return waitingChildren == null ? 0 : waitingChildren.size();
    }
}
