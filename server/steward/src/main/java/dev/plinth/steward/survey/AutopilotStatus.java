package dev.plinth.steward.survey;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of a cluster's autopilots, as {@code plinth ctl autopilot status} gets it. A member's
 * autopilot does routine maintenance, such as defragmentation.
 *
 * @param pausedSince when the autopilots were paused, in RFC 3339; null unless the responding
 *     member has applied a pause
 */
public record AutopilotStatus(@Nullable String pausedSince, List<Member> members) {
    /** The prefix of a note about a repair or a membership change that is held back. */
    public static final String WAITS = "waits: ";

    /** Follows {@link #WAITS} in a note if the wait may not end unless the operator acts. */
    public static final String NEEDS_OPERATOR = "needs the operator: ";

    /** The prefix of a note about a maintenance task that is held back. */
    public static final String HOLDS_BACK = "holds back ";

    /** The state of one member's autopilot. */
    public enum State {
        ACTIVE,
        PAUSED,
        /** The member runs a release whose autopilot cannot be paused. */
        ALWAYS_ACTIVE,
        /** The member runs etcd, or Plinth without {@code --autopilot}. */
        OFF,
        UNREACHABLE
    }

    /**
     * One member, and the state of its autopilot.
     *
     * @param notes lines for the operator: what the member holds back and why, and its current or
     *     last action
     */
    public record Member(String id, String name, State state, List<String> notes) {}
}
