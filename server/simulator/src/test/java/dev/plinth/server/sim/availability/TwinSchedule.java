package dev.plinth.server.sim.availability;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.SlowLink;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The faults that both runs of a {@link TwinSimulation} get. They hit only followers and links, and
 * leave the leader its majority, because an election would make the two runs differ by chance.
 *
 * <p>A fault begins only when the majority has stored the entries that followers may have committed
 * early during the previous one. Two faults within that time are the one case in which a read may
 * wait longer than on the ordinary path; docs/decide/guarantees.md states it.
 *
 * @param steps in the order of their times, which count from the start of the calls
 * @param nanos how long clients send calls
 */
record TwinSchedule(List<Step> steps, long nanos) {
    static final int BURST_PUT_BYTES = 20_000;

    /** A leader notices within this many heartbeats that a voter does not keep up. */
    private static final int NOTICE_HEARTBEATS = 5;

    /** More than a leader lets followers commit early, after a time of small writes. */
    private static final int EARLY_BYTES = 300_000;

    enum Fault {
        DOWN,
        CUT_OFF,
        PAUSED,
        /** It reaches the leader, but no other follower. */
        CUT_FROM_FOLLOWERS,
        HUNG_DISK,
        DELAYED,
        LAGGING,
        /** Its link gets a limited rate, and the leader a burst of large puts. */
        BURST,
        /** The same for the links of all followers. */
        BURST_FOR_ALL,
        REPAIRED;

        boolean silences() {
            return this == DOWN || this == CUT_OFF || this == PAUSED;
        }
    }

    /**
     * @param link how the fault slows down links
     * @param puts the size of its burst
     */
    record Step(long at, Fault fault, int follower, SlowLink link, int puts) {
        /** When a slow link has carried the burst; {@link #at} for a step without one. */
        long burstEnd() {
            return at + link.transferNanos((long) puts * BURST_PUT_BYTES);
        }

        boolean sendsBurstTo(int member) {
            return fault == Fault.BURST_FOR_ALL || (fault == Fault.BURST && follower == member);
        }
    }

    static TwinSchedule draw(SimulationOptions options) {
        RandomGenerator random = SimulationOptions.generator(options.seed(), 14);
        long heartbeat = options.electionNanos() / 10;
        boolean[] isSilent = new boolean[options.members()];
        int silentMax = options.members() / 2;
        int silent = 0;
        boolean hasBurst = false;
        long longestDelay = 0;
        List<Step> steps = new ArrayList<>();
        long at = NOTICE_HEARTBEATS * heartbeat;
        for (int count = 2 + random.nextInt(3); steps.size() < count; ) {
            Fault fault = Fault.values()[random.nextInt(Fault.values().length)];
            int follower = 1 + random.nextInt(options.members() - 1);
            if (isSilent[follower] && fault != Fault.BURST_FOR_ALL) {
                fault = Fault.REPAIRED;
            }
            Step step = step(at, fault, follower, options, random);
            if ((fault.silences() && silent == silentMax)
                    || (fault == Fault.REPAIRED && steps.isEmpty())
                    || (step.puts() > 0 && hasBurst)) {
                continue;
            }
            if (fault.silences() || (fault == Fault.REPAIRED && isSilent[follower])) {
                isSilent[follower] = fault.silences();
                silent += fault.silences() ? 1 : -1;
            }
            hasBurst |= step.puts() > 0;
            steps.add(step);
            at += NOTICE_HEARTBEATS * heartbeat + random.nextLong(5 * heartbeat);
            // A link that an earlier fault has delayed may be the one that the majority needs now.
            longestDelay = Math.max(longestDelay, step.link().delayNanos());
            at += longestDelay + step.link().lagNanos();
            at += step.link().transferNanos(EARLY_BYTES);
        }
        return new TwinSchedule(List.copyOf(steps), at + 2 * options.electionNanos());
    }

    /**
     * Whether a member is down, paused or cut off from the leader at any time in an interval.
     *
     * <p>If it returns while its link carries a burst, it counts as silent until the burst ends.
     * Whether it has missed a batch is a matter of chance, and a batch that is sent again waits
     * behind the rest of the burst.
     */
    boolean silences(int member, long from, long to) {
        boolean isSilent = false;
        long burstEnd = 0;
        for (Step step : steps) {
            if (step.sendsBurstTo(member)) {
                burstEnd = step.burstEnd();
            }
            if (step.follower() == member && step.at() <= to) {
                boolean isRepaired =
                        step.fault() == Fault.REPAIRED && Math.max(step.at(), burstEnd) < from;
                isSilent = step.fault().silences() || (isSilent && !isRepaired);
            }
        }
        return isSilent;
    }

    boolean hasBurstAt(long time) {
        return steps.stream().anyMatch(step -> step.at() <= time && time < step.burstEnd());
    }

    private static Step step(
            long at, Fault fault, int follower, SimulationOptions options, RandomGenerator random) {
        long election = options.electionNanos();
        SlowLink link =
                switch (fault) {
                    case DELAYED -> SlowLink.delayed(random.nextLong(election / 4));
                    case LAGGING -> SlowLink.lagging(election / 2 + random.nextLong(2 * election));
                    case BURST, BURST_FOR_ALL ->
                            SlowLink.limited(100_000 + random.nextInt(200_000));
                    default -> SlowLink.NONE;
                };
        long burstNanos = 4 * SECOND + random.nextLong(2 * SECOND);
        long puts = link.bytesPerSecond() * burstNanos / SECOND / BURST_PUT_BYTES;
        return new Step(at, fault, follower, link, (int) puts);
    }
}
