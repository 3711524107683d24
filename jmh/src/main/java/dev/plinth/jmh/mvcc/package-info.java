/** Benchmarks of the store's own data structures, and of its background work. */
package dev.plinth.jmh.mvcc;
