/**
 * Compares Plinth with the real programs: runs the same commands against both and lets both use the
 * same data directories. The processes come from {@code dev.plinth.server.harness}.
 */
@NullMarked
package dev.plinth.server.interop;

import org.jspecify.annotations.NullMarked;
