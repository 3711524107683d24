/**
 * Keys and their writes as etcd's requests express them, for the server, the Java client and the
 * tools.
 */
@NullMarked
package dev.plinth.server.key;

import org.jspecify.annotations.NullMarked;
