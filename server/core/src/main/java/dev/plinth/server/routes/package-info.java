/**
 * The types for the routing tables of the client port and the peer port: paths, and who may use
 * them.
 */
@NullMarked
package dev.plinth.server.routes;

import org.jspecify.annotations.NullMarked;
