/** The form of a routing table, for both ports: paths, and who may use them. */
@NullMarked
package dev.plinth.server.routes;

import org.jspecify.annotations.NullMarked;
