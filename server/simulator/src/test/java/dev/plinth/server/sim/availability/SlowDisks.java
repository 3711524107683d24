package dev.plinth.server.sim.availability;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.SlowLink;
import dev.plinth.server.sim.availability.TwinSchedule.Fault;
import dev.plinth.server.sim.availability.TwinSchedule.Step;
import dev.plinth.server.sim.process.Stalls;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * The faults of a {@link DiskTwinSimulation}. One disk, several or all of them stutter, pause once,
 * or hang for longer than a leader may lead on. Some seeds add a fault of another kind.
 *
 * <p>{@link Stalls} resumes syncs only in the reverse order of their start. So stops that overlap
 * end together, or the later one ends first.
 *
 * @param stops in the order of their starts
 * @param leavesHealthyMajority whether the stops of a minority's disks are the only faults
 */
record SlowDisks(List<Stop> stops, boolean leavesHealthyMajority, TwinSchedule schedule) {
    /** A time in which a member's disk completes no sync. */
    record Stop(int member, long from, long to) {}

    private enum Pattern {
        STUTTER,
        /** Each stop hits the next of the sick disks. */
        STUTTER_IN_TURN,
        PAUSE,
        HANG
    }

    static SlowDisks draw(SimulationOptions options, RandomGenerator random) {
        List<Integer> members =
                new ArrayList<>(IntStream.range(0, options.members()).boxed().toList());
        Collections.shuffle(members, random);
        if (random.nextInt(4) == 0) {
            Collections.swap(members, 0, members.indexOf(0));
        }
        int count = random.nextBoolean() ? 1 : 2 + random.nextInt(members.size() - 1);
        Pattern pattern = Pattern.values()[random.nextInt(Pattern.values().length)];
        List<Stop> stops = stops(pattern, members.subList(0, count), options, random);

        List<Step> steps = new ArrayList<>();
        for (Stop stop : stops) {
            steps.add(new Step(stop.from(), Fault.HUNG_DISK, stop.member()));
            steps.add(new Step(stop.to(), Fault.REPAIRED, stop.member()));
        }
        boolean isLong = pattern == Pattern.PAUSE || pattern == Pattern.HANG;
        boolean hasOtherFault = isLong && count < members.size() && random.nextBoolean();
        if (hasOtherFault) {
            steps.addAll(otherFault(stops, members.getLast(), options, random));
        }
        steps.sort(Comparator.comparingLong(Step::at));
        // Another fault excuses many calls, so more must follow it.
        long end = stops.getLast().to() + (hasOtherFault ? 8 : 2) * options.electionNanos();
        // Each put needs neighbours at its member that it can be compared with.
        long loadGap = random.nextLong(10 * MILLI, 4 * options.heartbeatNanos() / members.size());
        return new SlowDisks(
                stops,
                !hasOtherFault && count <= members.size() / 2,
                new TwinSchedule(List.copyOf(steps), end, loadGap));
    }

    private static List<Stop> stops(
            Pattern pattern,
            List<Integer> sick,
            SimulationOptions options,
            RandomGenerator random) {
        long election = options.electionNanos();
        long nanos =
                switch (pattern) {
                    case STUTTER, STUTTER_IN_TURN ->
                            election / 5 + random.nextLong(3 * election / 2);
                    case PAUSE -> 2 * election + random.nextLong(8 * SECOND);
                    case HANG -> 17 * SECOND + random.nextLong(SECOND);
                };
        long period = nanos + election / 4 + random.nextLong(election);
        long start = election + random.nextLong(election);
        boolean stutters = pattern == Pattern.STUTTER || pattern == Pattern.STUTTER_IN_TURN;
        List<Stop> stops = new ArrayList<>();
        for (int i = 0; i < (stutters ? 5 : 1); i++) {
            long from = start + i * period;
            long to = from + nanos;
            if (pattern == Pattern.STUTTER_IN_TURN) {
                stops.add(new Stop(sick.get(i % sick.size()), from, to));
                continue;
            }
            for (int member : sick) {
                stops.add(new Stop(member, from, to));
                from += random.nextBoolean() ? 0 : random.nextLong((to - from) / 2);
            }
        }
        return List.copyOf(stops);
    }

    /** A fault during the last stop. It hits a member with a healthy disk, or ends the sick one. */
    private static List<Step> otherFault(
            List<Stop> stops, int healthy, SimulationOptions options, RandomGenerator random) {
        Stop stop = stops.getLast();
        List<Fault> faults =
                List.of(Fault.HUNG_DISK, Fault.DOWN, Fault.CUT_OFF, Fault.DELAYED, Fault.LAGGING);
        Fault fault = faults.get(random.nextInt(faults.size()));
        long election = options.electionNanos();
        long from = stop.from() + election / 2 + random.nextLong((stop.to() - stop.from()) / 2);
        long to = Math.min(stop.to(), from + election / 2 + random.nextLong(3 * election));
        int victim = fault.silences() && random.nextInt(3) == 0 ? stop.member() : healthy;
        SlowLink link =
                switch (fault) {
                    case DELAYED -> SlowLink.delayed(random.nextLong(election / 4));
                    case LAGGING -> SlowLink.lagging(random.nextLong(2 * election));
                    default -> SlowLink.NONE;
                };
        if (!link.equals(SlowLink.NONE)) {
            // Otherwise, the slow link could lead to a leader in one run, where it carries no
            // entries, and to a follower in the other.
            from = 0;
        }
        Step begin = new Step(from, fault, victim, link, /* puts= */ 0);
        Step end = new Step(to, Fault.REPAIRED, victim);
        // Of two disks that stop at nearly the same time, chance decides whose sync starts later.
        // Only that one could return early, so the runs would have different faults.
        boolean mustStayHung =
                fault == Fault.CUT_OFF
                        && victim == stop.member()
                        && to < stop.to()
                        && stops.size() > 1
                        && stop.from() - stops.get(stops.size() - 2).from() < election / 2;
        return mustStayHung
                ? List.of(begin, end, new Step(to, Fault.HUNG_DISK, victim))
                : List.of(begin, end);
    }
}
