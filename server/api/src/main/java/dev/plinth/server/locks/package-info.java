/** The queue of keys behind locks and elections, for the server, the client and the tools. */
@NullMarked
package dev.plinth.server.locks;

import org.jspecify.annotations.NullMarked;
