package dev.plinth.server.config;

import static dev.plinth.server.config.ConfigException.refuseIf;

import java.util.List;

/**
 * The settings of the steward. That is the controller in each member that repairs members, runs the
 * autopilot and follows a Kubernetes StatefulSet.
 *
 * @param repairsItself whether the member scrubs its files and replaces itself if they are damaged
 * @param isReplica whether it serves all calls as a learner, and is meant to stay one
 * @param isPod whether it runs as a pod of a StatefulSet ({@code --stateful-set})
 * @param autopilotIntervalNanos the unit of the autopilot's waiting times
 * @param leaderPriority the autopilot moves the leadership to the voter with the highest number
 * @param becomesVoter whether the autopilot promotes this member, if it is a learner that has
 *     caught up
 * @param scrubIntervalNanos time between the starts of two checks of all files for damage; 0 for no
 *     checks
 * @param scrubBytesPerSecond how fast those checks may read; 0 for no limit
 */
public record StewardConfig(
        boolean repairsItself,
        boolean isPod,
        boolean isReplica,
        boolean hasAutopilot,
        long autopilotIntervalNanos,
        long leaderPriority,
        boolean becomesVoter,
        long scrubIntervalNanos,
        long scrubBytesPerSecond) {

    static StewardConfig of(FlagValues flags) {
        return new StewardConfig(
                flags.bool("auto-repair") || flags.bool("autopilot"),
                flags.bool("stateful-set"),
                flags.bool("replica"),
                flags.bool("autopilot"),
                flags.nanos("autopilot-interval"),
                flags.number("leader-priority"),
                flags.bool("become-voter"),
                flags.nanos("scrub-interval"),
                flags.number("scrub-rate"));
    }

    /**
     * Returns these settings with repair, the autopilot and all other automatic actions switched
     * off.
     */
    StewardConfig withoutAutomation() {
        return new StewardConfig(
                /* repairsItself= */ false,
                /* isPod= */ false,
                isReplica,
                /* hasAutopilot= */ false,
                autopilotIntervalNanos,
                leaderPriority,
                /* becomesVoter= */ false,
                scrubIntervalNanos,
                scrubBytesPerSecond);
    }

    void check(FlagValues flags) throws ConfigException {
        refuseIf(
                autopilotIntervalNanos < 10_000_000L || autopilotIntervalNanos > 60_000_000_000L,
                "--autopilot-interval must be between 10ms and 1m");
        refuseIf(isReplica && becomesVoter, "--replica and --become-voter exclude each other");
        refuseIf(!hasAutopilot && leaderPriority != 0, "--leader-priority needs --autopilot");
        refuseIf(!hasAutopilot && becomesVoter, "--become-voter needs --autopilot");
        // A pod must not have these flags. They set the members, which the StatefulSet decides, or
        // would keep a part of the data outside of the pod's volume.
        for (String flag :
                List.of(
                        "initial-cluster",
                        "discovery-srv",
                        "discovery-endpoints",
                        "force-new-cluster",
                        "wal-dir")) {
            refuseIf(
                    !flags.isDefault(flag) && isPod,
                    "--stateful-set cannot be combined with --" + flag);
        }
    }
}
