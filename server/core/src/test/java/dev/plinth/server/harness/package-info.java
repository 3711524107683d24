/**
 * Starts members and other programs as processes for the tests of all modules, and talks to them.
 */
@NullMarked
package dev.plinth.server.harness;

import org.jspecify.annotations.NullMarked;
