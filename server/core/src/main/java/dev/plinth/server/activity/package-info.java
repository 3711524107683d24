/**
 * What clients do, for those who observe it: {@code plinth ctl top} and the audit log. The services
 * report to {@link dev.plinth.server.activity.CallObservers}, which costs one read of a field while
 * nobody observes.
 */
@NullMarked
package dev.plinth.server.activity;

import org.jspecify.annotations.NullMarked;
