/**
 * Compares the page store with LMDB, bbolt, H2's MVStore and RocksDB. Also has JMH benchmarks of
 * single operations.
 */
@NullMarked
package dev.plinth.jmh.pagestore;

import org.jspecify.annotations.NullMarked;
