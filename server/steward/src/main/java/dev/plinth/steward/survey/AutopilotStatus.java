package dev.plinth.steward.survey;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a cluster's autopilots, as {@code plinth ctl autopilot status} gets it.
 *
 * @param pausedSince in RFC 3339; null unless the responding member has applied a pause
 */
public record AutopilotStatus(@Nullable String pausedSince, List<Member> members) {
    /** Begins a note about a repair or a change of members that waits. */
    public static final String WAITS = "waits: ";

    /** Follows {@link #WAITS} unless the wait is part of ordinary work and ends by itself. */
    public static final String NEEDS_OPERATOR = "needs the operator: ";

    /** Begins a note about a maintenance task that waits. */
    public static final String HOLDS_BACK = "holds back ";

    /** The state of one member's autopilot. */
    public enum State {
        ACTIVE,
        PAUSED,
        /** The member runs a release that knows no pause. */
        ALWAYS_ACTIVE,
        /** The member runs etcd, or Plinth without the flag. */
        OFF,
        UNREACHABLE
    }

    /**
     * One member.
     *
     * @param notes what it holds back and why, and what it does or has last done
     */
    public record Member(String id, String name, State state, List<String> notes) {}
}
