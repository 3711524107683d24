package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import java.util.random.RandomGenerator;

/**
 * Which slots have a cold process, as each of them sees it. The others learn late that a process
 * has become warm, so they may disagree.
 */
public final class ColdPeriods {
    private static final long COLD_NANOS_MAX = 10 * SimulationOptions.SECOND;
    private static final long NOTICE_NANOS_MAX = 200 * SimulationOptions.MILLI;

    private final Timeline time;
    private final RandomGenerator random;
    private final boolean isOn;

    /** By slot, and by the slot that asks. */
    private final long[][] coldUntil;

    public ColdPeriods(Timeline time, SimulationOptions options, int slots) {
        this.time = time;
        this.random = SimulationOptions.generator(options.seed(), 78);
        this.isOn = options.hasColdMembers();
        this.coldUntil = new long[slots][slots];
    }

    /** A process has started. One in four is warm at once, like an etcd. */
    public void started(int slot) {
        boolean isCold = isOn && random.nextInt(4) != 0;
        setCold(slot, isCold ? 1 + random.nextLong(COLD_NANOS_MAX) : 0);
    }

    /**
     * @param nanos for how long; 0 makes it warm
     */
    void setCold(int slot, long nanos) {
        for (int asking = 0; asking < coldUntil.length; asking++) {
            long late = asking == slot || nanos == 0 ? 0 : random.nextLong(NOTICE_NANOS_MAX);
            coldUntil[slot][asking] = time.now() + nanos + late;
        }
    }

    public boolean isCold(int slot, int asking) {
        return time.now() < coldUntil[slot][asking];
    }
}
