/**
 * What a single member offers its clients, tested on a process: permissions, TLS, locks, the
 * console.
 */
@NullMarked
package dev.plinth.server.process.single;

import org.jspecify.annotations.NullMarked;
