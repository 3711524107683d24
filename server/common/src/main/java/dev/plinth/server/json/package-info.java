/**
 * Writes JSON without a library: log lines, small response bodies, and data that other members
 * compare.
 */
@NullMarked
package dev.plinth.server.json;

import org.jspecify.annotations.NullMarked;
