package dev.plinth.lab.torture.faults;

import dev.plinth.lab.torture.cluster.Slowdown;
import java.time.Duration;
import java.util.Locale;

/**
 * A fault in the plan of a torture round. The {@link FaultRunner} injects it.
 *
 * @param at time after the clients of the round have started
 * @param victim index of the member; {@link #LEADER} for whoever leads at that time
 * @param length how long it lasts
 * @param direction the direction of a partition or a reset
 * @param slowdown how slow the links become, if the fault slows links
 * @param stutter when the disk stops, if the fault makes it stutter
 */
public record Fault(
        Kind kind,
        Duration at,
        int victim,
        Duration length,
        Direction direction,
        Slowdown slowdown,
        Stutter stutter) {
    public static final int LEADER = -1;

    /**
     * Which messages a partition stops, or which connections a reset hits, as seen from the victim.
     */
    public enum Direction {
        BOTH,
        INCOMING,
        OUTGOING
    }

    /**
     * The kinds of faults, each with its name on the command line and the fewest members that it
     * needs.
     */
    public enum Kind {
        /** Kill the process and restart it after a while. */
        KILL("kill", 1),
        /** Suspend the process for a while, with its sockets open. */
        PAUSE("pause", 1),
        /** Cut the member off from the others for a while. */
        PARTITION("partition", 2),
        /** Stop and restart all members, one after the other. */
        ROLLING_RESTART("rolling-restart", 1),
        /** Remove the member and its data, and add a new member in its place. */
        REPLACE("replace", 3),
        /** Fill the file system that holds the data, for a while. */
        FULL_DISK("full-disk", 1),
        /**
         * Reset the member's peer connections and refuse new ones for a while. Its process lives.
         */
        RESET("reset", 2),
        /** Write through the member until the quota is reached, and delete it all after a while. */
        FLOOD("flood", 1),
        /** Let the target of the backup fail for a while. It hits no member. */
        BACKUP_OUTAGE("backup-outage", 1),
        /** Kill the process, ruin its files of one keyspace, restart it and have them repaired. */
        DAMAGE("damage", 3),
        /** Delay the member's links and limit their rate, for a while. */
        SLOW_LINK("slow-link", 2),
        /** Delay all links and limit their rate, for a while. */
        SLOW_NETWORK("slow-network", 2),
        /** Freeze the file system that holds the data, so that all writes hang for a while. */
        HUNG_DISK("hung-disk", 2),
        /** Freeze that file system again and again, for short times. */
        STUTTERING_DISK("stuttering-disk", 1),
        /** Replace the process by one that starts with {@code --take-over}. */
        TAKE_OVER("take-over", 1),
        /** Begin a take-over, but kill the old or the new process in the middle of it. */
        KILLED_TAKE_OVER("killed-take-over", 1);

        private final String cliName;
        private final int membersMin;

        Kind(String cliName, int membersMin) {
            this.cliName = cliName;
            this.membersMin = membersMin;
        }

        public String cliName() {
            return cliName;
        }

        /** The smallest cluster for which the fault makes sense. */
        public int membersMin() {
            return membersMin;
        }

        /** Whether the victim loses data. If so, only voters count towards {@link #membersMin}. */
        public boolean losesData() {
            return this == REPLACE || this == DAMAGE;
        }

        public boolean slowsLinks() {
            return this == SLOW_LINK || this == SLOW_NETWORK;
        }

        public boolean freezesDisk() {
            return this == HUNG_DISK || this == STUTTERING_DISK;
        }

        public boolean takesOver() {
            return this == TAKE_OVER || this == KILLED_TAKE_OVER;
        }

        /**
         * Whether the fault takes the victim's lock. A member has only one such fault at a time.
         */
        boolean isExclusive() {
            return disablesVictim() || takesOver();
        }

        /** Whether the victim may be unable to serve or to vote while the fault lasts. */
        public boolean disablesVictim() {
            return this != BACKUP_OUTAGE
                    && this != TAKE_OVER
                    && this != STUTTERING_DISK
                    && !slowsLinks();
        }
    }

    /** Returns a kill of this fault's victim, after which the member stays down for a time. */
    Fault asKill(Duration downtime) {
        return new Fault(
                Kind.KILL, at, victim, downtime, Direction.BOTH, Slowdown.NONE, Stutter.NONE);
    }

    /** Describes the fault for people. {@code victimName} is the member that it hit. */
    String describe(String victimName) {
        String name =
                kind == Kind.ROLLING_RESTART
                                || kind == Kind.BACKUP_OUTAGE
                                || kind == Kind.SLOW_NETWORK
                        ? "all members"
                        : victimName;
        String details =
                switch (direction) {
                    case BOTH -> kind.slowsLinks() ? " (" + slowdown + ")" : "";
                    case INCOMING ->
                            kind == Kind.RESET
                                    ? " (incoming connections)"
                                    : " (sends, but receives nothing)";
                    case OUTGOING -> " (outgoing connections)";
                };
        return switch (kind) {
            case ROLLING_RESTART, REPLACE, DAMAGE, TAKE_OVER, KILLED_TAKE_OVER ->
                    "%s: %s".formatted(kind.cliName(), name);
            case KILL,
                    PAUSE,
                    PARTITION,
                    FULL_DISK,
                    RESET,
                    FLOOD,
                    BACKUP_OUTAGE,
                    SLOW_LINK,
                    SLOW_NETWORK,
                    HUNG_DISK,
                    STUTTERING_DISK ->
                    String.format(
                            Locale.ROOT,
                            "%s: %s for %.1f s%s",
                            kind.cliName(),
                            name,
                            length.toMillis() / 1e3,
                            details);
        };
    }
}
