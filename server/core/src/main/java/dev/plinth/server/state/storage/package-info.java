/**
 * A member's files: the data directory, the log's segments and the database. This package checks
 * that they belong together, and replaces the database with a leader's snapshot. It also creates
 * the files for a member that is restored from a snapshot or started with {@code
 * --force-new-cluster}.
 *
 * <p>{@link dev.plinth.server.state.storage.DataDir} knows the directories, {@link
 * dev.plinth.server.state.storage.WalFiles} opens the log, and {@link
 * dev.plinth.server.state.storage.BackendOpener} the database. This happens on the thread that
 * starts the member. All access to the system goes through the given disk and clock.
 */
@NullMarked
package dev.plinth.server.state.storage;

import org.jspecify.annotations.NullMarked;
