package dev.plinth.lab.torture;

import dev.plinth.lab.torture.cluster.MemberLimits;
import dev.plinth.lab.torture.cluster.Slowdown;
import dev.plinth.lab.torture.cluster.TortureCluster;
import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.faults.Stutter;
import dev.plinth.lab.torture.traffic.TrafficKind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/**
 * The plan of one round of {@code plinth torture}: its cluster, its traffic and its faults. It
 * depends only on the seed, the number of the round and the choices of the user. With the same
 * seed, a shorter round has the same faults as the beginning of a longer one.
 *
 * @param number the number of the round, counted from 1
 * @param members the number of members, including the replicas
 * @param replicas how many of the members, the last ones, are read replicas without a vote
 * @param foreignMembers indexes of the members that run another program, such as etcd
 * @param smallDiskMember index of the member whose disk can be filled, or {@link
 *     TortureCluster#NONE}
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
        int smallDiskMember,
        boolean freezesDisks,
        long trafficSeed,
        boolean isSecure) {
    /** Spreads the seeds of consecutive rounds. The value comes from the golden ratio. */
    private static final long SEED_STEP = 0x9E3779B97F4A7C15L;

    /** The share of the faults that hit whichever member leads at their time. */
    private static final double LEADER_SHARE = 0.4;

    /**
     * The probability that the next fault begins within a second of a fault's start, instead of
     * after its end.
     */
    private static final double OVERLAP_SHARE = 0.3;

    /** The share of the partitions and resets that affect only one direction. */
    private static final double ONE_WAY_SHARE = 0.3;

    private static final double FAULT_SECONDS_MIN = 0.1;
    private static final double FAULT_SECONDS_MAX = 30;
    private static final double KILL_SECONDS_MAX = 10;

    /** The longest duration of a fault that may keep the cluster from writing. */
    private static final double OUTAGE_SECONDS_MAX = 4;

    /**
     * The shortest duration of a slow link or a slow disk. These faults do harm only after a while.
     */
    private static final double SLOW_ACTING_SECONDS_MIN = 2;

    private static final double DELAY_SECONDS_MIN = 0.02;

    /**
     * The longest delay of one member's links. A write at a follower crosses them four times, and
     * must still meet a deadline of 5 s.
     */
    private static final double LINK_DELAY_SECONDS_MAX = 1;

    /**
     * The longest delay of all links together. A round trip stays well below the election timeout,
     * so that a leader can be elected.
     */
    private static final double NETWORK_DELAY_SECONDS_MAX = 0.25;

    private static final double BYTES_PER_SECOND_MIN = 32 << 10;
    private static final double BYTES_PER_SECOND_MAX = 2 << 20;

    /**
     * The user's choices of what a plan may contain.
     *
     * @param voterCounts the numbers of voters that the rounds take in turn
     */
    record Choices(
            List<Integer> voterCounts,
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
        List<Integer> sizes = choices.voterCounts();
        TrafficKind trafficKind = trafficKinds.get(index % trafficKinds.size());
        // Take the sizes in turn, and shift them by one after each pass through the kinds of
        // traffic, so that every pair of traffic and size occurs.
        int voters =
                sizes.get(
                        (index % trafficKinds.size() + index / trafficKinds.size()) % sizes.size());
        int members = voters + choices.replicas();
        MemberLimits limits = MemberLimits.draw(random.split());
        Set<Integer> foreignMembers = drawForeignMembers(voters, hasForeignMembers, random.split());
        long trafficSeed = random.nextLong();
        // A sole member cannot have both a small disk and one that can be frozen.
        boolean canFreeze = members > 1 || !choices.faults().contains(Fault.Kind.FULL_DISK);
        // Keep the kinds of faults for which the cluster is large enough. If a fault loses data,
        // only the voters count.
        List<Fault.Kind> kinds =
                choices.faults().stream()
                        .filter(kind -> kind.membersMin() <= (kind.losesData() ? voters : members))
                        .filter(kind -> canFreeze || !kind.freezesDisk())
                        .sorted()
                        .toList();
        int smallDiskMember = random.nextInt(members);
        return new RoundPlan(
                number,
                members,
                choices.replicas(),
                trafficKind,
                limits,
                foreignMembers,
                drawFaults(kinds, members, voters, smallDiskMember, length, random.split()),
                kinds.contains(Fault.Kind.FULL_DISK) ? smallDiskMember : TortureCluster.NONE,
                kinds.stream().anyMatch(Fault.Kind::freezesDisk),
                trafficSeed,
                choices.isSecure());
    }

    /**
     * Chooses the voters that run another program: a minority, but at least one if there are
     * several voters.
     */
    private static Set<Integer> drawForeignMembers(
            int voters, boolean isWanted, RandomGenerator random) {
        if (!isWanted || voters == 1) {
            return Set.of();
        }
        int first = random.nextInt(voters);
        return voters > 3 && random.nextBoolean()
                ? Set.of(first, (first + 1) % voters)
                : Set.of(first);
    }

    private static List<Fault> drawFaults(
            List<Fault.Kind> kinds,
            int members,
            int voters,
            int smallDiskMember,
            Duration length,
            RandomGenerator random) {
        List<Fault> faults = new ArrayList<>();
        List<Double> endSeconds = new ArrayList<>();
        double startSeconds = 1 + 2 * random.nextDouble();
        while (!kinds.isEmpty() && startSeconds < length.toMillis() / 1e3) {
            Fault.Kind kind = kinds.get(random.nextInt(kinds.size()));
            boolean hitsLeader = random.nextDouble() < LEADER_SHARE;
            int victim = random.nextInt(members);
            if (kind == Fault.Kind.FULL_DISK) {
                hitsLeader = false;
                victim = smallDiskMember;
            }
            double lengthFraction = random.nextDouble();
            double longest =
                    switch (kind) {
                        case KILL, TAKE_OVER, KILLED_TAKE_OVER -> KILL_SECONDS_MAX;
                        // A flood fills the quota, and so stops all writes like the loss of the
                        // majority.
                        case FLOOD -> OUTAGE_SECONDS_MAX;
                        default -> FAULT_SECONDS_MAX;
                    };
            boolean isSlowActing = kind.slowsLinks() || kind.freezesDisk();
            double seconds =
                    interpolateLog(
                            isSlowActing ? SLOW_ACTING_SECONDS_MIN : FAULT_SECONDS_MIN,
                            longest,
                            lengthFraction);
            double now = startSeconds;
            long overlapping = endSeconds.stream().filter(end -> end > now).count();
            if (!kind.slowsLinks() && overlapping + 1 > (voters - 1) / 2) {
                // With this fault and those that overlap it, the cluster may lose its majority.
                // Keep that short, because a round finds few bugs while the cluster cannot write.
                seconds = Math.min(seconds, OUTAGE_SECONDS_MAX);
            }
            if (!kind.slowsLinks()) {
                endSeconds.add(startSeconds + seconds);
            }
            faults.add(
                    new Fault(
                            kind,
                            toDuration(startSeconds),
                            hitsLeader ? Fault.LEADER : victim,
                            toDuration(seconds),
                            direction(kind, random.nextDouble()),
                            kind.slowsLinks() ? slowdown(kind, random) : Slowdown.NONE,
                            kind == Fault.Kind.STUTTERING_DISK
                                    ? new Stutter(
                                            random.nextLong(), kinds.contains(Fault.Kind.KILL))
                                    : Stutter.NONE));
            // Most faults end before the next one starts; some overlap.
            double gap = 4 * random.nextDouble();
            startSeconds += random.nextDouble() < OVERLAP_SHARE ? gap / 4 : seconds + gap;
        }
        return faults;
    }

    /**
     * Interpolates on a logarithmic scale, so that small values are as common as large ones. A
     * {@code fraction} of 0 gives {@code least}, and 1 gives {@code most}.
     */
    private static double interpolateLog(double least, double most, double fraction) {
        return least * Math.pow(most / least, fraction);
    }

    private static Slowdown slowdown(Fault.Kind kind, RandomGenerator random) {
        double delayMax =
                kind == Fault.Kind.SLOW_LINK ? LINK_DELAY_SECONDS_MAX : NETWORK_DELAY_SECONDS_MAX;
        return new Slowdown(
                toDuration(interpolateLog(DELAY_SECONDS_MIN, delayMax, random.nextDouble())),
                Math.round(
                        interpolateLog(
                                BYTES_PER_SECOND_MIN, BYTES_PER_SECOND_MAX, random.nextDouble())));
    }

    /** Chooses the direction of a fault from {@code roll}, a random number between 0 and 1. */
    private static Fault.Direction direction(Fault.Kind kind, double roll) {
        if (roll >= ONE_WAY_SHARE) {
            return Fault.Direction.BOTH;
        }
        return switch (kind) {
            case PARTITION -> Fault.Direction.INCOMING;
            case RESET ->
                    roll < ONE_WAY_SHARE / 2 ? Fault.Direction.INCOMING : Fault.Direction.OUTGOING;
            default -> Fault.Direction.BOTH;
        };
    }

    private static Duration toDuration(double seconds) {
        return Duration.ofMillis(Math.round(seconds * 1e3));
    }
}
