/** Runs many clients at a given pace and records their latencies, for checks and benchmarks. */
@NullMarked
package dev.plinth.tools.load;

import org.jspecify.annotations.NullMarked;
