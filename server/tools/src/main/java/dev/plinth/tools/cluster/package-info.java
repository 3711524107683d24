/**
 * Members as processes on this machine. {@link dev.plinth.tools.cluster.MemberProcess} starts and
 * stops one, for {@code plinth cluster} here and for the laboratory.
 */
@NullMarked
package dev.plinth.tools.cluster;

import org.jspecify.annotations.NullMarked;
