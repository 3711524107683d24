/** The service behind {@code plinth ctl keyspace}, for the main store's root. */
@NullMarked
package dev.plinth.keyspaces.admin;

import org.jspecify.annotations.NullMarked;
