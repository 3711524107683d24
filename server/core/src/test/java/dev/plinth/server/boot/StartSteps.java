package dev.plinth.server.boot;

import dev.plinth.server.config.ServerConfig;

/** Gives the simulator those steps of a server's start that only this package can call. */
public final class StartSteps {
    private StartSteps() {}

    /** Returns the settings that apply to a start with these flags. */
    public static ServerConfig effectiveConfig(ServerConfig flags, boolean isRestart) {
        return Bootstrap.effectiveConfig(flags, /* planForcesNewCluster= */ false, isRestart);
    }

    /** Adds the periodic tasks that only the main store has. */
    public static void addMainTasks(ConnectedMember member, Runnable onReady) {
        member.addMainTasks(onReady);
    }
}
