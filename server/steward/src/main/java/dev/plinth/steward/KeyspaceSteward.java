package dev.plinth.steward;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.steward.repair.Scrub;
import dev.plinth.steward.rules.BackoffReconciler;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The agent that maintains one replica of a keyspace. It runs the autopilot's tasks and the {@link
 * Scrub}. The replica has a {@link Steward} of its own, whose safety checks apply to the keyspace's
 * raft group.
 *
 * <p>This agent asks for turns only while it has work. At other times, the replica's timers must
 * call {@link #doWork}.
 */
public final class KeyspaceSteward implements Agent {
    /**
     * The longest time between two turns in a busy keyspace, so that the steward learns of damage
     * soon even if the autopilot's interval is long.
     */
    private static final long TURN_INTERVAL_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    private final StewardAssembly.Components components;
    private final List<BackoffReconciler> reconcilers;
    private final long intervalNanos;

    KeyspaceSteward(
            StewardAssembly.Components components,
            List<BackoffReconciler> reconcilers,
            long intervalNanos) {
        this.components = components;
        this.reconcilers = reconcilers;
        this.intervalNanos = intervalNanos;
    }

    public StewardAssembly.Components components() {
        return components;
    }

    /** Lets the replica run this agent. Call this when the replica starts its extensions. */
    public void start(RunningMember replica, KeyspaceHost keyspace) {
        Scrub scrub = components.scrub();
        if (scrub != null) {
            replica.opened().parts().onClose("scrub's files", scrub);
            // The replica keeps serving after it has met a damaged page, until this steward
            // restarts it.
            keyspace.leaveRepairToExtension();
        }
        if (components.steward().hasReconcilers()) {
            Runnable waker = replica.startAgent(this);
            components.steward().wakeWith(waker);
            keyspace.every(Math.min(intervalNanos, TURN_INTERVAL_NANOS_MAX), waker);
        }
    }

    @Override
    public String name() {
        return "steward";
    }

    @Override
    public int doWork() {
        Scrub scrub = components.scrub();
        return (scrub == null ? 0 : scrub.doWork()) + components.steward().doWork();
    }

    @Override
    public long idleNanosMax() {
        Scrub scrub = components.scrub();
        long nanos = scrub != null && scrub.isRunning() ? scrub.idleNanosMax() : Long.MAX_VALUE;
        if (components.steward().awaitsProbe()) {
            nanos = Math.min(nanos, components.steward().idleNanosMax());
        }
        for (BackoffReconciler reconciler : reconcilers) {
            nanos = Math.min(nanos, reconciler.idleNanosMax());
        }
        return nanos;
    }
}
