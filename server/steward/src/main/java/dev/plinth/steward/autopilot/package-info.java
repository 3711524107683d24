/**
 * {@code --autopilot}: a member does the maintenance tasks that operators otherwise do by hand.
 * Each {@code MaintenanceTask} decides about one kind of action, from values and the time alone.
 */
@NullMarked
package dev.plinth.steward.autopilot;

import org.jspecify.annotations.NullMarked;
