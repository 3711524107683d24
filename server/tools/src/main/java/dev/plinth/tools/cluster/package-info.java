/**
 * Runs members as processes on this machine. {@link dev.plinth.tools.cluster.MemberProcess} starts
 * and stops one, both for {@code plinth cluster} and for the benchmarks and fault tests of the
 * module {@code server/lab}.
 */
@NullMarked
package dev.plinth.tools.cluster;

import org.jspecify.annotations.NullMarked;
