/**
 * {@code --autopilot}: a member does the chores that operators otherwise do by hand.
 *
 * <p>Each {@link dev.plinth.server.autopilot.Chore} decides about one kind of action, from values
 * and the time alone. {@link dev.plinth.server.autopilot.Autopilot} lets it act when the cluster is
 * healthy and no other member acts. Both reach the member only through {@link
 * dev.plinth.server.autopilot.Controls}.
 */
@NullMarked
package dev.plinth.server.autopilot;

import org.jspecify.annotations.NullMarked;
