/**
 * Which key prefixes take the space of a database: live keys and history, summed per prefix. {@link
 * dev.plinth.mvcc.KeyValueStore#usage} measures a running store, and {@link
 * dev.plinth.mvcc.usage.FileUsage} a database file.
 */
@NullMarked
package dev.plinth.mvcc.usage;

import org.jspecify.annotations.NullMarked;
