package dev.plinth.server.sim.availability;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.SlowLink;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * The faults and the load that both runs of a {@link TwinComparison} get. The first member leads at
 * the start.
 *
 * @param steps in the order of their times, which count from the start of the calls
 * @param nanos how long clients send calls
 * @param loadGapNanos the time between two puts of {@link #LOAD_PUT_BYTES}; 0 for none
 */
record TwinSchedule(List<Step> steps, long nanos, long loadGapNanos) {
    static final int LOAD_PUT_BYTES = 1_000;
    static final int BURST_PUT_BYTES = 20_000;

    /** A leader notices within this many heartbeats that a voter does not keep up. */
    private static final int NOTICE_HEARTBEATS = 5;

    /** More than a leader lets followers commit early, after a time of small writes. */
    private static final int EARLY_BYTES = 300_000;

    private static final int DESCRIBED_STEPS = 8;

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
    record Step(long at, Fault fault, int member, SlowLink link, int puts) {
        Step(long at, Fault fault, int member) {
            this(at, fault, member, SlowLink.NONE, /* puts= */ 0);
        }

        /** When a slow link has carried the burst; {@link #at} for a step without one. */
        long burstEnd() {
            return at + link.transferNanos((long) puts * BURST_PUT_BYTES);
        }

        boolean sendsBurstTo(int receiver) {
            return fault == Fault.BURST_FOR_ALL || (fault == Fault.BURST && member == receiver);
        }
    }

    /**
     * Draws the faults of a {@link TwinSimulation}. They hit followers and links, and leave the
     * leader its majority. In one seed of three, the leader then fails.
     *
     * <p>A fault begins only when the majority has stored the entries that followers may have
     * committed early during the previous one. Two faults within that time are the one case in
     * which a read may wait longer than on the ordinary path; docs/decide/guarantees.md states it.
     */
    static TwinSchedule draw(SimulationOptions options) {
        RandomGenerator random = SimulationOptions.generator(options.seed(), 14);
        long heartbeat = options.heartbeatNanos();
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
            at = afterCatchUp(steps, at, heartbeat);
        }
        at += 2 * options.electionNanos();
        if (random.nextInt(3) == 0) {
            at = failLeader(steps, at, isSilent, options, random);
        }
        return new TwinSchedule(List.copyOf(steps), at, /* loadGapNanos= */ 0);
    }

    /**
     * Right after a burst, a follower stores its backlog in a few large batches. How many of them
     * precede a fault is a matter of chance, and so is how much the leader commits. So no fault
     * begins then.
     */
    private static long afterCatchUp(List<Step> steps, long at, long heartbeat) {
        for (Step step : steps) {
            long end = step.burstEnd() + NOTICE_HEARTBEATS * heartbeat;
            if (step.puts() > 0 && step.burstEnd() <= at && at < end) {
                return end;
            }
        }
        return at;
    }

    /**
     * The runs may elect different members, so those that can win must be alike. They are repaired
     * first. Returns the end of the calls.
     */
    private static long failLeader(
            List<Step> steps,
            long from,
            boolean[] isSilent,
            SimulationOptions options,
            RandomGenerator random) {
        long at = Math.max(from, steps.stream().mapToLong(Step::burstEnd).max().orElseThrow());
        int spare = options.members() / 2 - 1;
        for (int follower = 1; follower < options.members(); follower++) {
            if (isSilent[follower] && spare > 0) {
                spare--;
            } else {
                steps.add(new Step(at, Fault.REPAIRED, follower));
            }
        }
        at += 3 * options.electionNanos() + random.nextLong(options.electionNanos());
        List<Fault> faults = List.of(Fault.DOWN, Fault.CUT_OFF, Fault.PAUSED, Fault.HUNG_DISK);
        steps.add(new Step(at, faults.get(random.nextInt(faults.size())), /* member= */ 0));
        return at + 6 * options.electionNanos();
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
            if (step.member() == member && step.at() <= to) {
                boolean isRepaired =
                        step.fault() == Fault.REPAIRED && Math.max(step.at(), burstEnd) < from;
                isSilent = step.fault().silences() || (isSilent && !isRepaired);
            }
        }
        return isSilent;
    }

    /** The end of a run. The faults last until then, and the last calls can time out before. */
    long end() {
        return nanos + 10 * SECOND;
    }

    /** The last few faults up to a time, for a message. */
    String describeUntil(long time) {
        List<String> faults =
                steps.stream()
                        .filter(step -> step.at() <= time)
                        .map(step ->
                                "%s of %d at %.3f"
                                        .formatted(step.fault(), step.member(), step.at() / 1e9))
                        .toList();
        return faults.subList(Math.max(0, faults.size() - DESCRIBED_STEPS), faults.size())
                .toString();
    }

    /** The longest that a slow link holds up an entry at this time, apart from bursts. */
    long slowestLinkNanos(long time) {
        Map<Integer, SlowLink> links = new HashMap<>();
        for (Step step : steps) {
            if (step.at() <= time
                    && (step.fault() == Fault.REPAIRED || !step.link().equals(SlowLink.NONE))) {
                links.put(step.member(), step.link());
            }
        }
        return links.values().stream()
                .mapToLong(link -> link.delayNanos() + link.lagNanos())
                .max()
                .orElse(0);
    }

    long linksRepairedAfter(long time) {
        return steps.stream()
                .mapToLong(Step::at)
                .filter(at -> at >= time && slowestLinkNanos(at) == 0)
                .findFirst()
                .orElse(end());
    }

    boolean beginsFaultBetween(long from, long to) {
        return steps.stream()
                .anyMatch(step ->
                        step.fault() != Fault.REPAIRED && from <= step.at() && step.at() <= to);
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
