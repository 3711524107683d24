/**
 * What a member can find out: its own {@link dev.plinth.steward.survey.LocalState}, and the {@link
 * dev.plinth.steward.survey.Report} of each other member's process. Together they are a {@link
 * dev.plinth.steward.survey.Survey}. Nothing here decides or changes anything.
 */
@NullMarked
package dev.plinth.steward.survey;

import org.jspecify.annotations.NullMarked;
