/** Sends damaged messages to the parsers of the server. */
@NullMarked
package dev.plinth.server;

import org.jspecify.annotations.NullMarked;
