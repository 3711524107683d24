/** Which way a connection takes out of this machine: through a proxy, or directly. */
@NullMarked
package dev.plinth.server.outbound;

import org.jspecify.annotations.NullMarked;
