/**
 * Everything between the socket of a client and a proposal or a read. A gRPC call passes {@code
 * listener}, {@code call} and {@code api}. A JSON call passes {@code http}, {@code gateway} and
 * {@code local} first.
 */
@NullMarked
package dev.plinth.server.clients;

import org.jspecify.annotations.NullMarked;
