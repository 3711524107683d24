package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.SlowLink;
import dev.plinth.server.sim.Timeline;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Keeps a random majority of the members healthy, and gives each of the others a fault that does
 * not end by itself. A cluster that only recovers because every fault ends would pass otherwise.
 */
public final class LastingFaults {
    private enum Kind {
        DOWN,
        PAUSED,
        CUT_OFF,
        CANNOT_SEND,
        CANNOT_RECEIVE,
        HUNG_DISK,
        LAGGING,
        SLOW_LINK
    }

    private static final long FOR_EVER_NANOS = 3_600 * SimulationOptions.SECOND;

    private final Timeline time;
    private final SimulationOptions options;
    private final SimulatedNetwork network;
    private final RandomGenerator random;
    private final List<SimulatedMember> members;

    public LastingFaults(
            Timeline time,
            SimulationOptions options,
            List<SimulatedMember> members,
            SimulatedNetwork network) {
        this.time = time;
        this.options = options;
        this.network = network;
        this.random = SimulationOptions.generator(options.seed(), 13);
        this.members = new ArrayList<>(members);
    }

    /** Call this when all other faults are repaired. Returns the healthy majority. */
    public List<SimulatedMember> inject() {
        members.forEach(SimulatedMember::resumeNow);
        Collections.shuffle(members, random);
        int majority = members.size() / 2 + 1;
        for (SimulatedMember victim : members.subList(majority, members.size())) {
            inject(victim, Kind.values()[random.nextInt(Kind.values().length)]);
        }
        return members.subList(0, majority);
    }

    private void inject(SimulatedMember victim, Kind kind) {
        int index = victim.index();
        time.tell(() -> "member " + index + ": stays " + kind);
        switch (kind) {
            case DOWN -> victim.end(End.POWER_LOSS);
            case PAUSED -> victim.pause(FOR_EVER_NANOS);
            case CUT_OFF, CANNOT_SEND, CANNOT_RECEIVE -> {
                for (SimulatedMember other : members) {
                    if (kind != Kind.CANNOT_RECEIVE) {
                        network.setCut(index, other.index(), true);
                    }
                    if (kind != Kind.CANNOT_SEND) {
                        network.setCut(other.index(), index, true);
                    }
                }
            }
            case HUNG_DISK -> victim.stalls().setDiskHung(true);
            case LAGGING ->
                    network.slowDownTowards(index, SlowLink.lagging(3 * options.electionNanos()));
            case SLOW_LINK -> network.slowDownTowards(index, SlowLink.limited(10_000));
        }
    }

    /** Ends the faults, so that the run can check all members at its end. */
    public void repair() {
        time.tell(() -> "no more lasting faults");
        network.heal();
        for (SimulatedMember member : members) {
            member.stalls().setDiskHung(false);
            member.resumeNow();
            if (!member.isUp()) {
                member.start();
            }
        }
    }
}
