/**
 * A single-file database in bbolt's file format: a copy-on-write B+tree of buckets, keys and values
 * on memory-mapped pages. There is one writer at a time and any number of readers. Readers and the
 * writer never wait for each other.
 *
 * <p>Start at {@link dev.plinth.pagestore.Database#open}. A {@link
 * dev.plinth.pagestore.ReadTransaction} sees a single version as long as it is open. A {@link
 * dev.plinth.pagestore.WriteTransaction} sees its own changes, and makes them visible to others all
 * at once. Both give access to {@link dev.plinth.pagestore.Bucket} and {@link
 * dev.plinth.pagestore.Cursor}. The package {@code typed} adds maps, iterators and streams.
 */
@NullMarked
package dev.plinth.pagestore;

import org.jspecify.annotations.NullMarked;
