/**
 * Helpers for the tools' input and output: lines, words and times that users type, progress bars,
 * and the file of a snapshot that is being saved.
 */
@NullMarked
package dev.plinth.tools.text;

import org.jspecify.annotations.NullMarked;
