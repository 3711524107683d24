/**
 * {@code plinth disk}: {@code check} reports problems of the storage below a path, {@code bench}
 * measures how long durable writes take there, and {@code calls} measures system calls from Java.
 *
 * <p>This package has the commands. {@code measure} measures writes, {@code report} formats the
 * results, and {@code calls} measures system calls. The module is a tool and not part of the
 * server: nothing depends on it, and it is the only one with JNA, for comparison. Its commands use
 * the parser of {@code server/cli}, like the other tools.
 */
@NullMarked
package dev.plinth.nativebench;

import org.jspecify.annotations.NullMarked;
