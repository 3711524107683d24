/** What the listeners for clients and for other members have in common. */
@NullMarked
package dev.plinth.server.sockets;

import org.jspecify.annotations.NullMarked;
