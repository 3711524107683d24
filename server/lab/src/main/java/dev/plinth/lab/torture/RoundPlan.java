package dev.plinth.lab.torture;

import dev.plinth.lab.torture.cluster.MemberLimits;
import dev.plinth.lab.torture.cluster.Slowdown;
import dev.plinth.lab.torture.cluster.TortureCluster;
import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.traffic.TrafficKind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/**
 * The plan of one round of {@code plinth torture}: its cluster, its traffic and its faults. It
 * depends only on the seed, the number of the round and the choices of the user. A shorter round
 * has the first faults of a longer one.
 *
 * @param number 1 for the first
 * @param members all of them, including the replicas
 * @param replicas how many of the last members are replicas
 * @param foreignMembers indexes of the members that run another program
 * @param smallDisk index of the member whose disk can be filled, or {@link TortureCluster#NONE}
 * @param freezesDisks whether the disks of the other members can be frozen
 * @param isSecure whether clients and peers use TLS
 */
record RoundPlan(
        int number,
        int members,
        int replicas,
        TrafficKind trafficKind,
        MemberLimits limits,
        Set<Integer> foreignMembers,
        List<Fault> faults,
        int smallDisk,
        boolean freezesDisks,
        long trafficSeed,
        boolean isSecure) {
    private static final long SEED_STEP = 0x9E3779B97F4A7C15L;
    private static final double LEADER_SHARE = 0.4;
    private static final double QUICK_SHARE = 0.3;
    private static final double ONE_WAY_SHARE = 0.3;
    private static final double SHORTEST_SECONDS = 0.1;
    private static final double LONGEST_SECONDS = 30;
    private static final double KILL_SECONDS_MAX = 10;
    private static final double WITHOUT_MAJORITY_SECONDS_MAX = 4;

    /** Slow links and hung disks do harm only after a while. */
    private static final double LINGERING_SECONDS_MIN = 2;

    private static final double DELAY_SECONDS_MIN = 0.02;

    /**
     * A write at a follower crosses its links four times, and must still meet a deadline of 5 s.
     */
    private static final double LINK_DELAY_SECONDS_MAX = 1;

    /** A round trip stays well below the election timeout, so that a leader can be elected. */
    private static final double NETWORK_DELAY_SECONDS_MAX = 0.25;

    private static final double BYTES_PER_SECOND_MIN = 32 << 10;
    private static final double BYTES_PER_SECOND_MAX = 2 << 20;

    /** What a plan may contain. */
    record Choices(
            List<Integer> members,
            int replicas,
            List<TrafficKind> trafficKinds,
            Set<Fault.Kind> faults,
            boolean isSecure) {}

    /**
     * Chooses the plan of a round at random, as the seed determines.
     *
     * @param length how long clients make calls
     */
    static RoundPlan draw(
            long seed, int number, Choices choices, Duration length, boolean hasForeignMembers) {
        SplittableRandom random = new SplittableRandom(seed + number * SEED_STEP);
        int index = number - 1;
        List<TrafficKind> trafficKinds = choices.trafficKinds();
        List<Integer> sizes = choices.members();
        TrafficKind trafficKind = trafficKinds.get(index % trafficKinds.size());
        // Takes the sizes in turn, and gets to every pair of traffic and size.
        int voters =
                sizes.get(
                        (index % trafficKinds.size() + index / trafficKinds.size()) % sizes.size());
        int members = voters + choices.replicas();
        MemberLimits limits = MemberLimits.draw(random.split());
        Set<Integer> foreignMembers = foreignMembers(voters, hasForeignMembers, random.split());
        long trafficSeed = random.nextLong();
        List<Fault.Kind> kinds =
                choices.faults().stream()
                        .filter(kind -> kind.membersMin() <= (kind.losesData() ? voters : members))
                        .sorted()
                        .toList();
        int smallDisk = random.nextInt(members);
        return new RoundPlan(
                number,
                members,
                choices.replicas(),
                trafficKind,
                limits,
                foreignMembers,
                faults(kinds, members, voters, smallDisk, length, random.split()),
                kinds.contains(Fault.Kind.FULL_DISK) ? smallDisk : TortureCluster.NONE,
                kinds.contains(Fault.Kind.HUNG_DISK),
                trafficSeed,
                choices.isSecure());
    }

    /**
     * Chooses the members that run another program: a minority, but at least one if there are
     * several members.
     */
    private static Set<Integer> foreignMembers(
            int members, boolean isWanted, RandomGenerator random) {
        if (!isWanted || members == 1) {
            return Set.of();
        }
        int first = random.nextInt(members);
        return members > 3 && random.nextBoolean()
                ? Set.of(first, (first + 1) % members)
                : Set.of(first);
    }

    private static List<Fault> faults(
            List<Fault.Kind> kinds,
            int members,
            int voters,
            int smallDisk,
            Duration length,
            RandomGenerator random) {
        List<Fault> faults = new ArrayList<>();
        List<Double> ends = new ArrayList<>();
        double at = 1 + 2 * random.nextDouble();
        while (!kinds.isEmpty() && at < length.toMillis() / 1e3) {
            Fault.Kind kind = kinds.get(random.nextInt(kinds.size()));
            boolean isLeader = random.nextDouble() < LEADER_SHARE;
            int victim = random.nextInt(members);
            if (kind == Fault.Kind.FULL_DISK) {
                isLeader = false;
                victim = smallDisk;
            }
            double share = random.nextDouble();
            double longest =
                    switch (kind) {
                        case KILL, TAKE_OVER, KILLED_TAKE_OVER -> KILL_SECONDS_MAX;
                        // Like the loss of the majority, it stops all writes.
                        case FLOOD -> WITHOUT_MAJORITY_SECONDS_MAX;
                        default -> LONGEST_SECONDS;
                    };
            boolean lingers = kind.slowsLinks() || kind == Fault.Kind.HUNG_DISK;
            double seconds =
                    between(lingers ? LINGERING_SECONDS_MIN : SHORTEST_SECONDS, longest, share);
            double now = at;
            long others = ends.stream().filter(end -> end > now).count();
            if (!kind.slowsLinks() && others + 1 > (voters - 1) / 2) {
                // The cluster loses its majority. Keep that short: it finds few bugs while it
                // cannot write.
                seconds = Math.min(seconds, WITHOUT_MAJORITY_SECONDS_MAX);
            }
            if (!kind.slowsLinks()) {
                ends.add(at + seconds);
            }
            faults.add(
                    new Fault(
                            kind,
                            millis(at),
                            isLeader ? Fault.LEADER : victim,
                            millis(seconds),
                            direction(kind, random.nextDouble()),
                            kind.slowsLinks() ? slowdown(kind, random) : Slowdown.NONE));
            // Most faults end before the next one starts; some overlap.
            double gap = 4 * random.nextDouble();
            at += random.nextDouble() < QUICK_SHARE ? gap / 4 : seconds + gap;
        }
        return faults;
    }

    /** Interpolates on a logarithmic scale, so that small values are as common as large ones. */
    private static double between(double least, double most, double share) {
        return least * Math.pow(most / least, share);
    }

    private static Slowdown slowdown(Fault.Kind kind, RandomGenerator random) {
        double delayMax =
                kind == Fault.Kind.SLOW_LINK ? LINK_DELAY_SECONDS_MAX : NETWORK_DELAY_SECONDS_MAX;
        return new Slowdown(
                millis(between(DELAY_SECONDS_MIN, delayMax, random.nextDouble())),
                Math.round(
                        between(BYTES_PER_SECOND_MIN, BYTES_PER_SECOND_MAX, random.nextDouble())));
    }

    private static Fault.Direction direction(Fault.Kind kind, double share) {
        if (share >= ONE_WAY_SHARE) {
            return Fault.Direction.BOTH;
        }
        return switch (kind) {
            case PARTITION -> Fault.Direction.INCOMING;
            case RESET ->
                    share < ONE_WAY_SHARE / 2 ? Fault.Direction.INCOMING : Fault.Direction.OUTGOING;
            default -> Fault.Direction.BOTH;
        };
    }

    private static Duration millis(double seconds) {
        return Duration.ofMillis(Math.round(seconds * 1e3));
    }
}
