/**
 * The types that all features of the steward share. A feature is a {@link
 * dev.plinth.steward.rules.Reconciler}: its rules turn a survey into a {@link
 * dev.plinth.steward.rules.Step}, and {@link dev.plinth.steward.rules.Safety} says whether that
 * step is safe for the cluster.
 */
@NullMarked
package dev.plinth.steward.rules;

import org.jspecify.annotations.NullMarked;
