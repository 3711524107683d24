/** Tests of {@code du}, {@code top}, {@code doctor} and {@code console}. */
@NullMarked
package dev.plinth.tools.diagnostics;

import org.jspecify.annotations.NullMarked;
