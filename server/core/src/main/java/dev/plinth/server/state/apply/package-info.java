/**
 * Applies committed entries to the store, and limits the size of the database. The result depends
 * only on the state and the entry.
 *
 * <p>Only the apply loop calls {@link dev.plinth.server.state.apply.Applier}. A member's clock and
 * configuration may affect its responses and when it considers leases expired, but never the state.
 *
 * <p>{@link dev.plinth.server.state.apply.RequestValidator} is here too, but it runs earlier: it
 * checks a client's request before that is proposed or read.
 */
@NullMarked
package dev.plinth.server.state.apply;

import org.jspecify.annotations.NullMarked;
