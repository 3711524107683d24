/**
 * The gRPC services of the client port. A service with several classes has a package below this
 * one.
 *
 * <p>{@link dev.plinth.server.clients.api.Services} puts the services together. They use the member
 * through {@link dev.plinth.server.replication.member.LocalMember}, and read from the store.
 *
 * <p>Frequent calls (put, range, txn, keep-alive) run on the socket's event loop up to the proposal
 * or the read barrier, and a single key is also read there. Any thread may respond. Hashes and
 * defragmentation, which go through the whole database, run on a few threads of their own, and all
 * other calls on virtual threads.
 */
@NullMarked
package dev.plinth.server.clients.api;

import org.jspecify.annotations.NullMarked;
