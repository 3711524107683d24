/**
 * The shared types of the steward, the controller in each member that repairs and maintains the
 * cluster. Each of its features is a {@link dev.plinth.steward.rules.Reconciler}, whose rules
 * choose the next {@link dev.plinth.steward.rules.Step} from the members' reports. {@link
 * dev.plinth.steward.rules.Safety} says whether that step is safe for the cluster.
 */
@NullMarked
package dev.plinth.steward.rules;

import org.jspecify.annotations.NullMarked;
