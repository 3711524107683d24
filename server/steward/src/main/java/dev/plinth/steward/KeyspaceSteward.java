package dev.plinth.steward;

import dev.plinth.server.shared.agent.Agent;
import dev.plinth.steward.repair.Scrub;
import dev.plinth.steward.rules.PatientDuty;
import java.util.List;

/**
 * The chores and the scrub of one replica. It is a {@link Steward} of the keyspace's own group, so
 * {@code Safety} judges that group. It asks for turns only while it is at work; otherwise, {@link
 * #doWork} must be called with the replica's timers.
 */
public final class KeyspaceSteward implements Agent {
    private final Stewardship.Staff staff;
    private final List<PatientDuty> duties;

    KeyspaceSteward(Stewardship.Staff staff, List<PatientDuty> duties) {
        this.staff = staff;
        this.duties = duties;
    }

    public Stewardship.Staff staff() {
        return staff;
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
