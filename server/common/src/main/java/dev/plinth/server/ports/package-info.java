/** Ports for the members that a tool or a test starts on this machine. */
@NullMarked
package dev.plinth.server.ports;

import org.jspecify.annotations.NullMarked;
