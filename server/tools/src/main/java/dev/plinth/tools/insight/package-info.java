/** What {@code plinth ctl du}, {@code top}, {@code doctor} and {@code console} do. */
@NullMarked
package dev.plinth.tools.insight;

import org.jspecify.annotations.NullMarked;
