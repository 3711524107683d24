package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.sim.SimulationOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * What a seed runs beside the keyspaces. No seed has everything, so that each stays cheap.
 *
 * @param hasSteward whether the members run with {@code --autopilot}, and so repair themselves
 * @param replacesMember whether the steward has to replace a damaged member. The operator then
 *     changes no members
 * @param trial what happens to the cluster once it has recovered
 */
record Plan(boolean hasSteward, boolean replacesMember, boolean hasBackup, Trial trial) {
    enum Trial {
        /** A tenant fills its log with transactions that change nothing. */
        FLOOD,
        /** A member is gone for good, and a keyspace has lost its majority. */
        LOST_MEMBER,
        /** Pages of a quiescent replica are damaged. Only a steward finds that. */
        IDLE_DAMAGE
    }

    static Plan of(SimulationOptions options) {
        RandomGenerator random = SimulationOptions.generator(options.seed(), 13);
        boolean hasSteward = options.seed() % 2 == 0;
        return new Plan(
                hasSteward,
                hasSteward && options.members() >= 3 && random.nextBoolean(),
                random.nextInt(3) != 0,
                List.of(Trial.values()).get(random.nextInt(hasSteward ? 3 : 2)));
    }

    /** The flags of a member. */
    List<String> flags(SimulationOptions options, int member, String url) {
        List<String> flags = new ArrayList<>(options.clusterFlags(member, url));
        if (hasSteward) {
            flags.addAll(
                    List.of(
                            "--autopilot",
                            "--autopilot-interval=500ms",
                            "--leader-priority=" + (member + options.seed()) % 3,
                            "--scrub-interval=3s"));
        }
        return flags;
    }
}
