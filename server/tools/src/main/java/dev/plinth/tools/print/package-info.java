/** Prints responses in the output formats of {@code plinth ctl}. */
@NullMarked
package dev.plinth.tools.print;

import org.jspecify.annotations.NullMarked;
