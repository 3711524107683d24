/**
 * Values and messages as text, in the same form for the server and the tools: Go's syntax of
 * booleans, numbers and durations, JSON strings, errors of files, and secrets that must not show.
 */
@NullMarked
package dev.plinth.text;

import org.jspecify.annotations.NullMarked;
