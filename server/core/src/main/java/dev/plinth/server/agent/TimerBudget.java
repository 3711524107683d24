package dev.plinth.server.agent;

/**
 * Limits how often one kind of timer fires in all the stores of a process together: the main store
 * and the keyspaces. Without it, the timers of hundreds of stores could take all of the processor,
 * however little their clients ask for. Before each firing, the timer's owner calls {@link
 * #reserve}, which says how long to delay that firing. Within the budget, no timer is delayed.
 * Beyond it, all of them fire less often. Any thread.
 */
public final class TimerBudget {
    private final long periodNanos;

    /** The part of a period that one firing uses up. */
    private final long costNanos;

    private final long delayNanosMax;

    /** The firings that are reserved so far use up the budget until this time. Guarded by this. */
    private long spentUntilNanos;

    /**
     * @param timersMax how many timers may fire in each period, even at the same moment
     * @param delayNanosMax no timer waits longer, even if that exceeds the budget
     */
    public TimerBudget(int timersMax, long periodNanos, long delayNanosMax, long nowNanos) {
        this.periodNanos = periodNanos;
        this.costNanos = periodNanos / timersMax;
        this.delayNanosMax = delayNanosMax;
        this.spentUntilNanos = nowNanos - periodNanos;
    }

    /**
     * Creates the budget for raft's ticks. Raft counts its timeouts in ticks, so delayed ticks make
     * them longer. But a follower in another process may tick without delay, and must still hear
     * from its leader in time. So the delay is limited: a leader ticks at least twice in an
     * election timeout.
     *
     * @param groupsMax how many raft groups may tick at the full rate
     */
    public static TimerBudget ofTicks(
            int groupsMax, long tickNanos, long electionNanos, long nowNanos) {
        long delayNanosMax = Math.max(0, electionNanos / 2 - tickNanos);
        return new TimerBudget(groupsMax, tickNanos, delayNanosMax, nowNanos);
    }

    /**
     * Reserves budget for one firing of a timer, and returns by how many nanoseconds the caller
     * must delay that firing.
     *
     * @param dueNanos when the timer is due: now, or up to a period later
     */
    public synchronized long reserve(long dueNanos) {
        // Negative if budget is left. At most one period of unused budget is saved up.
        long debtNanos = Math.clamp(spentUntilNanos - dueNanos, -periodNanos, delayNanosMax);
        spentUntilNanos = dueNanos + debtNanos + costNanos;
        return Math.max(0, debtNanos);
    }
}
