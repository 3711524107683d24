/**
 * Everything between the socket of a client and a proposal or a read. A gRPC call passes through
 * the subpackages {@code listener}, {@code call} and {@code api}. A JSON call first passes through
 * {@code http}, {@code gateway} and {@code local}.
 */
@NullMarked
package dev.plinth.server.clients;

import org.jspecify.annotations.NullMarked;
