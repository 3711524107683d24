/**
 * The kinds of traffic (workloads) that clients send in a round of {@code plinth torture}, and the
 * checks that are specific to each kind.
 */
@NullMarked
package dev.plinth.lab.torture.traffic;

import org.jspecify.annotations.NullMarked;
