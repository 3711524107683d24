/** Event loops, and the limits that the client port and the peer port share. */
@NullMarked
package dev.plinth.server.socket;

import org.jspecify.annotations.NullMarked;
