/**
 * The service behind {@code plinth ctl keyspace}, which only the main store's root user may call.
 */
@NullMarked
package dev.plinth.keyspaces.admin;

import org.jspecify.annotations.NullMarked;
