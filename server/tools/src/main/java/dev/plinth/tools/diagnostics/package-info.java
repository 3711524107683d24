/**
 * Implements {@code plinth ctl du}, {@code top}, {@code doctor}, {@code console}, {@code autopilot}
 * and {@code backup}.
 */
@NullMarked
package dev.plinth.tools.diagnostics;

import org.jspecify.annotations.NullMarked;
