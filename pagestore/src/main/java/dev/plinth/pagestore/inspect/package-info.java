/**
 * Reads page files for the offline tools, without changing them. {@link
 * dev.plinth.pagestore.inspect.InspectedFile} reads the newest valid state of a file, under a
 * shared lock. {@link dev.plinth.pagestore.inspect.RawPages} reads the pages of any file, intact or
 * not, without a lock.
 *
 * <p>Nothing in a file is trusted. Unreadable content causes a {@link
 * dev.plinth.pagestore.error.DatabaseException.Corrupted} that names the file, the page and the
 * problem. The classes are not thread-safe.
 */
@NullMarked
package dev.plinth.pagestore.inspect;

import org.jspecify.annotations.NullMarked;
