package dev.plinth.server.sim;

import dev.plinth.server.boot.WholeMember.Limits;
import dev.plinth.server.sim.availability.TwinSimulation;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * The parameters of a run, drawn from its seed. Probabilities are between 0 and 1.
 *
 * @param members number of voters at the start
 * @param faultNanos duration of the phase with faults
 * @param clients number of clients; each sends one request at a time
 * @param watchers number of clients that watch
 * @param pauseNanos mean pause of a client between two requests
 * @param giveUpNanos request timeout of a client
 * @param keys number of keys, without the registers
 * @param electionMillis election timeout; a tenth of it is a tick
 * @param snapshotCount applied entries between two snapshots
 * @param catchUpEntries entries kept in memory for slow followers
 * @param catchUpBytes maximum size of these entries
 * @param compactionBatch most revisions that a compaction deletes in one step
 * @param limits sizes of files and batches
 * @param writePath how the log is written
 * @param delayNanos mean delay of the network
 * @param loss probability that a message is lost
 * @param doubling probability that a message arrives twice
 * @param reordering probability that a message arrives out of order
 * @param syncNanos mean duration of a sync
 * @param drift largest relative error of a clock's speed
 * @param faultPauseNanos mean time between two faults
 * @param operatorPauseNanos mean time between two actions of the operator
 * @param faults which kinds of faults happen
 * @param renewsLikeEtcd whether a deposed leader renews leases for as long as an etcd can
 * @param longKeyBytes length of the prefix that two of the keys have in common; 0 if all are short
 * @param removesLeaders whether the operator removes one leader after the other, until a single
 *     voter is left. The last removal is the risky one, and is rare otherwise
 * @param catchesUpFromDisk whether slow followers get entries from the log's files
 * @param oneRoundTrip probability that a member uses the shortcuts; the others count as etcd does
 * @param hideSlowDisk probability that a member applies entries before it has stored them
 * @param slow probability that a link or a disk is several times slower than the others
 * @param hasty probability that a client turns to another member as soon as it has a response
 */
public record SimulationOptions(
        long seed,
        int members,
        long faultNanos,
        int clients,
        int watchers,
        long pauseNanos,
        long giveUpNanos,
        int keys,
        int electionMillis,
        int snapshotCount,
        int catchUpEntries,
        int catchUpBytes,
        int compactionBatch,
        Limits limits,
        String writePath,
        long delayNanos,
        double loss,
        double doubling,
        double reordering,
        long syncNanos,
        double drift,
        long faultPauseNanos,
        long operatorPauseNanos,
        Faults faults,
        boolean renewsLikeEtcd,
        int longKeyBytes,
        boolean removesLeaders,
        boolean catchesUpFromDisk,
        double oneRoundTrip,
        double hideSlowDisk,
        double slow,
        double hasty) {
    static final long MICRO = 1_000L;
    public static final long MILLI = 1_000_000L;
    public static final long SECOND = 1_000_000_000L;

    private static final int BLOCK = 4096;

    private static final String[] WRITE_PATHS = {
        "direct+dsync", "direct+fdatasync", "buffered+dsync", "buffered+fdatasync"
    };

    /** Kinds of faults. */
    public record Faults(
            boolean crash,
            boolean partition,
            boolean pause,
            boolean hang,
            boolean diskError,
            boolean refusal,
            boolean slowApply) {}

    /** Draws the options of a seed. */
    public static SimulationOptions draw(long seed) {
        RandomGenerator random = generator(seed, 0);
        boolean isCalm = random.nextInt(8) == 0;
        boolean isHostile = random.nextInt(4) == 0;
        int election = 300 + random.nextInt(1200);
        return new SimulationOptions(
                seed,
                random.nextInt(5) == 0 ? (random.nextBoolean() ? 1 : 5) : 3,
                (4 + random.nextInt(12)) * SECOND,
                2 + random.nextInt(5),
                1 + random.nextInt(5),
                (2 + random.nextInt(60)) * MILLI,
                (300 + random.nextInt(random.nextBoolean() ? 1_000 : 12_000)) * MILLI,
                3 + random.nextInt(12),
                election - election % 10,
                random.nextInt(8) == 0 ? 10_000 : 5 + random.nextInt(150),
                random.nextInt(8) == 0 ? 5_000 : 1 + random.nextInt(60),
                random.nextInt(3) == 0 ? 1 << 20 : 300 + random.nextInt(4_000),
                random.nextInt(3) == 0 ? 1000 : 1 + random.nextInt(20),
                limits(random, seed),
                WRITE_PATHS[random.nextInt(WRITE_PATHS.length)],
                (50 + random.nextInt(isHostile ? 30_000 : 3_000)) * MICRO,
                isCalm ? 0 : random.nextDouble() * (isHostile ? 0.2 : 0.02),
                isCalm ? 0 : random.nextDouble() * (isHostile ? 0.1 : 0.01),
                isCalm ? 0 : random.nextDouble() * (isHostile ? 0.1 : 0.02),
                (20 + random.nextInt(5_000)) * MICRO,
                random.nextInt(5) == 0 ? 0.02 : 0.0005,
                (200 + random.nextInt(1_600)) * MILLI,
                (200 + random.nextInt(3_000)) * MILLI,
                new Faults(
                        !isCalm && random.nextInt(3) != 0,
                        !isCalm && random.nextInt(2) == 0,
                        !isCalm && random.nextInt(2) == 0,
                        !isCalm && random.nextInt(3) == 0,
                        !isCalm && random.nextInt(2) == 0,
                        !isCalm && random.nextInt(2) == 0,
                        !isCalm && random.nextInt(2) == 0),
                random.nextBoolean(),
                random.nextInt(6) == 0 ? 1 << (8 + random.nextInt(7)) : 0,
                random.nextInt(8) == 0,
                random.nextInt(3) == 0,
                random.nextInt(4) == 0 ? 0.6 : 1,
                /* hideSlowDisk= */ 0.9,
                random.nextBoolean() ? 0.3 : 0,
                random.nextBoolean() ? 0.5 : 0.05);
    }

    /** The options of a {@link TwinSimulation}, whose schedule has all its faults. */
    public static SimulationOptions forTwin(
            long seed, boolean isOneRoundTrip, boolean hidesSlowDisk, long heapBytes) {
        RandomGenerator random = generator(seed, 0);
        return new SimulationOptions(
                seed,
                /* members= */ random.nextInt(4) == 0 ? 5 : 3,
                /* faultNanos= */ 0,
                /* clients= */ 1,
                /* watchers= */ 0,
                /* pauseNanos= */ MILLI,
                /* giveUpNanos= */ 10 * SECOND,
                /* keys= */ 1,
                /* electionMillis= */ 100 * (6 + random.nextInt(5)),
                /* snapshotCount= */ 10_000,
                /* catchUpEntries= */ 5_000,
                /* catchUpBytes= */ 16 << 20,
                /* compactionBatch= */ 1000,
                new Limits(
                        256L * BLOCK,
                        16 * BLOCK,
                        10_000,
                        3 * SECOND,
                        64L << 20,
                        heapBytes,
                        Limits.USUAL.exactSnapshotCountMax(),
                        /* isElastic= */ false),
                WRITE_PATHS[0],
                /* delayNanos= */ (50 + random.nextInt(5_000)) * MICRO,
                /* loss= */ 0,
                /* doubling= */ 0,
                /* reordering= */ 0,
                /* syncNanos= */ (20 + random.nextInt(3_000)) * MICRO,
                /* drift= */ 0.0005,
                /* faultPauseNanos= */ 0,
                /* operatorPauseNanos= */ 0,
                new Faults(false, false, false, false, false, false, false),
                /* renewsLikeEtcd= */ false,
                /* longKeyBytes= */ 0,
                /* removesLeaders= */ false,
                /* catchesUpFromDisk= */ false,
                /* oneRoundTrip= */ isOneRoundTrip ? 1 : 0,
                /* hideSlowDisk= */ hidesSlowDisk ? 1 : 0,
                /* slow= */ 0,
                /* hasty= */ 0);
    }

    /** The first seeds have no elastic logs, because the planted bugs are looked for in them. */
    private static Limits limits(RandomGenerator random, long seed) {
        return new Limits(
                (4L + random.nextInt(28)) * BLOCK,
                (2 + random.nextInt(6)) * BLOCK,
                random.nextInt(3) == 0 ? 10_000 : 1 + random.nextInt(50),
                (100 + random.nextInt(3000)) * MILLI,
                random.nextInt(2) == 0 ? 64L << 20 : 1_000 + random.nextInt(20_000),
                random.nextInt(3) == 0 ? 1 << 30 : 16_000 + random.nextInt(64_000),
                Limits.USUAL.exactSnapshotCountMax(),
                /* isElastic= */ seed > 400 && seed % 5 == 0);
    }

    /**
     * A separate random generator for each subsystem, so that an extra draw in one does not change
     * the others.
     *
     * @param part number of the subsystem
     */
    public static RandomGenerator generator(long seed, long part) {
        return RandomGeneratorFactory.of("L64X128MixRandom")
                .create(seed * 1_000_003L + part * 7_919L + 17);
    }

    /** How many times slower than the mean a link or a disk is. */
    int slowness(RandomGenerator random) {
        return random.nextDouble() < slow ? 2 + random.nextInt(4) : 1;
    }

    /** Whether clients write long values and guarded puts. */
    boolean isLikeKubernetes() {
        return seed % 4 == 2;
    }

    /**
     * Whether members that leave their entries to the log's files get snapshots all the same. Old
     * files are then purged at once, and some members send nothing from theirs, like an etcd.
     */
    boolean lacksOldEntries() {
        return catchesUpFromDisk && seed % 2 == 0;
    }

    /** Whether a minority keeps its faults, while the others have to serve their clients. */
    boolean hasLastingFaults() {
        return members > 1 && !removesLeaders && generator(seed, 11).nextInt(3) == 0;
    }

    /** Whether processes start cold. Not in the seeds in which the planted bugs are looked for. */
    public boolean hasColdMembers() {
        return seed > 400 && generator(seed, 80).nextBoolean();
    }

    /** A limit that makes the apply loop flush, or pause for the log; empty for a server's. */
    OptionalLong writeBufferBytes() {
        RandomGenerator random = generator(seed, 82);
        return seed > 400 && faults.hang() && random.nextInt(3) == 0
                ? OptionalLong.of(random.nextInt(4_000))
                : OptionalLong.empty();
    }

    /** Whether slow links are among the faults. */
    boolean hasSlowLinks() {
        return members > 1 && generator(seed, 12).nextInt(3) == 0;
    }

    /**
     * Whether the members differ in {@code --max-learners}, and their databases get the wrong rows
     * that old versions of etcd leave. The first 400 seeds keep their course.
     */
    boolean hasMembershipTraps() {
        return seed > 400 && generator(seed, 81).nextBoolean();
    }

    public long electionNanos() {
        return electionMillis * MILLI;
    }

    public long heartbeatNanos() {
        return electionNanos() / 10;
    }

    public long minTtlSeconds() {
        return (3L * electionMillis / 2 + 999) / 1000;
    }

    private boolean hidesSlowDisk(int member) {
        return generator(seed, 950 + member).nextInt(10) >= Math.round(10 * (1 - hideSlowDisk));
    }

    /** The flags of a member that do not say who it is. */
    public List<String> memberFlags(int member) {
        return List.of(
                "--data-dir=/data",
                "--listen-peer-urls=http://127.0.0.1:2380",
                "--heartbeat-interval=" + electionMillis / 10,
                "--election-timeout=" + electionMillis,
                "--snapshot-count=" + snapshotCount,
                "--snapshot-catchup-entries=" + catchUpEntries,
                "--snapshot-catchup-bytes=" + catchUpBytes,
                "--one-round-trip=" + (generator(seed, 900 + member).nextDouble() < oneRoundTrip),
                "--hide-slow-disk=" + hidesSlowDisk(member),
                "--catch-up-from-disk=" + catchesUpFromDisk,
                "--compaction-batch-limit=" + compactionBatch,
                "--wal-write-path=" + writePath);
    }

    /** All flags of a member of a cluster that is founded with a fixed list. */
    public List<String> clusterFlags(int member, String url) {
        List<String> cluster = new ArrayList<>();
        for (int i = 0; i < members(); i++) {
            if (i != member) {
                cluster.add("m%d=http://m%d-0:2380".formatted(i, i));
            }
        }
        cluster.add("m%d=%s".formatted(member, url));
        List<String> flags = new ArrayList<>(memberFlags(member));
        flags.addAll(
                List.of(
                        "--name=m" + member,
                        "--initial-cluster=" + String.join(",", cluster),
                        "--initial-cluster-token=simulation",
                        "--initial-advertise-peer-urls=" + url));
        if (hasMembershipTraps()) {
            flags.add("--max-learners=" + (1 + (seed + member) % 2));
        }
        if (lacksOldEntries()) {
            flags.add("--max-wals=1");
            flags.add("--catch-up-from-disk=" + ((seed() + member) % 3 != 0));
        }
        return flags;
    }

    /** These options for a run that is so many times longer, with as many requests and faults. */
    public SimulationOptions slowedDown(int factor) {
        return new SimulationOptions(
                seed,
                members,
                factor * faultNanos,
                clients,
                watchers,
                factor * pauseNanos,
                giveUpNanos,
                keys,
                electionMillis,
                snapshotCount,
                catchUpEntries,
                catchUpBytes,
                compactionBatch,
                limits,
                writePath,
                delayNanos,
                loss,
                doubling,
                reordering,
                syncNanos,
                drift,
                factor * faultPauseNanos,
                operatorPauseNanos,
                faults,
                renewsLikeEtcd,
                longKeyBytes,
                removesLeaders,
                catchesUpFromDisk,
                oneRoundTrip,
                hideSlowDisk,
                slow,
                hasty);
    }
}
