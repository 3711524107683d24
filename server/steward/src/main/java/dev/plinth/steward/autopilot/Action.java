package dev.plinth.steward.autopilot;

import java.util.Locale;

/** The kinds of actions of the autopilot, which does a member's routine maintenance. */
enum Action {
    REPAIR,
    DEFRAGMENT,
    LIFT_NOSPACE,
    PROMOTE,
    LIST_PREFIXES,
    MOVE_LEADER;

    /** The name in the log and in metric labels, such as {@code lift-nospace}. */
    String word() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
