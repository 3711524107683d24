/**
 * Benchmarks of the write-ahead log.
 *
 * <p>{@link dev.plinth.jmh.walio.AppendBenchmark} measures appends alone, and shows allocations
 * ({@code -prof gc}). {@link dev.plinth.jmh.walio.AppendComparison} compares the log with the
 * disk's fastest writes and with etcd's way of writing. It alternates between these within one run,
 * because a disk's speed changes from minute to minute.
 */
package dev.plinth.jmh.walio;
