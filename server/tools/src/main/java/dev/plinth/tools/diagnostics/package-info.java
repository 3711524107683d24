/** What {@code plinth ctl du}, {@code top}, {@code doctor} and {@code console} do. */
@NullMarked
package dev.plinth.tools.diagnostics;

import org.jspecify.annotations.NullMarked;
