/**
 * The course of a gRPC call: the checks at its start, the identity of the caller, its response, and
 * the log of slow calls.
 *
 * <p>Each call has a {@code RequestReader}, which listens to the transport, and a {@code Permit},
 * which keeps track of the call's turn and memory. The reader of a call with one request is a
 * {@code SingleRequest}. If the call also has just one response, the {@code SingleRequest} starts a
 * {@code UnaryCall}.
 */
@NullMarked
package dev.plinth.server.clients.call;

import org.jspecify.annotations.NullMarked;
