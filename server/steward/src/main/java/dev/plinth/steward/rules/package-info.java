/**
 * What all features share. A feature is a {@link dev.plinth.steward.rules.Reconciler}: its rules
 * turn a survey into a {@link dev.plinth.steward.rules.Step}, and {@link
 * dev.plinth.steward.rules.Safety} says whether the cluster can bear that step.
 */
@NullMarked
package dev.plinth.steward.rules;

import org.jspecify.annotations.NullMarked;
