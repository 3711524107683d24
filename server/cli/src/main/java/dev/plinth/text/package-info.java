/**
 * Parses and formats text in the same way for the server and the tools: booleans, numbers and
 * durations in Go's syntax, JSON strings, and file errors. It also hides secrets in messages.
 */
@NullMarked
package dev.plinth.text;

import org.jspecify.annotations.NullMarked;
