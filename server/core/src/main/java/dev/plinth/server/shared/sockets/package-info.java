/** What the listeners for clients and for other members have in common. */
@NullMarked
package dev.plinth.server.shared.sockets;

import org.jspecify.annotations.NullMarked;
