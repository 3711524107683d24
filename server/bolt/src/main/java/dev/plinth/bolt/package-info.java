/**
 * {@code plinth bolt}: a tool with the commands, flags, output and exit codes of bbolt's
 * command-line tool, plus {@code map}, which draws a file. The operations are implemented in
 * pagestore ({@code inspect}, {@code surgery}, {@code map}); this package handles flags and output.
 *
 * <p>Where bbolt crashes on a damaged file, this tool prints an error with the file, the page and
 * the problem, and exits with code 1. Only {@code compact}, {@code bench} and {@code surgery} write
 * to a database, and surgery works on a copy.
 */
@NullMarked
package dev.plinth.bolt;

import org.jspecify.annotations.NullMarked;
