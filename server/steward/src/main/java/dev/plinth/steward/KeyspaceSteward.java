package dev.plinth.steward;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.steward.repair.Scrub;
import dev.plinth.steward.rules.PatientDuty;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The chores and the scrub of one replica. It is a {@link Steward} of the keyspace's own group, so
 * {@code Safety} judges that group. It asks for turns only while it is at work; otherwise, {@link
 * #doWork} must be called with the replica's timers.
 */
public final class KeyspaceSteward implements Agent {
    /** How soon the steward of a busy keyspace learns of damage, whatever the autopilot's pace. */
    private static final long LOOK_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    private final Stewardship.Staff staff;
    private final List<PatientDuty> duties;
    private final long intervalNanos;

    KeyspaceSteward(Stewardship.Staff staff, List<PatientDuty> duties, long intervalNanos) {
        this.staff = staff;
        this.duties = duties;
        this.intervalNanos = intervalNanos;
    }

    public Stewardship.Staff staff() {
        return staff;
    }

    /** Lets the replica run this agent. Call this when the replica starts its extensions. */
    public void start(RunningMember replica, KeyspaceHost keyspace) {
        Scrub scrub = staff.scrub();
        if (scrub != null) {
            replica.opened().parts().onClose("scrub's files", scrub);
            keyspace.leaveRepairToExtension();
        }
        if (staff.steward().hasDuties()) {
            Runnable waker = replica.run(this);
            staff.steward().wakeWith(waker);
            keyspace.every(Math.min(intervalNanos, LOOK_NANOS_MAX), waker);
        }
    }

    @Override
    public String name() {
        return "steward";
    }

    @Override
    public int doWork() {
        Scrub scrub = staff.scrub();
        return (scrub == null ? 0 : scrub.doWork()) + staff.steward().doWork();
    }

    @Override
    public long idleNanosMax() {
        Scrub scrub = staff.scrub();
        long nanos = scrub != null && scrub.isRunning() ? scrub.idleNanosMax() : Long.MAX_VALUE;
        if (staff.steward().awaitsProbe()) {
            nanos = Math.min(nanos, staff.steward().idleNanosMax());
        }
        for (PatientDuty duty : duties) {
            nanos = Math.min(nanos, duty.idleNanosMax());
        }
        return nanos;
    }
}
