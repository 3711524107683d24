/**
 * Measures the share of calls that a cluster serves while a majority of its members is connected.
 *
 * <p>A {@link dev.plinth.lab.torture.availability.AvailabilityProber} sends calls at fixed times.
 * {@link dev.plinth.lab.torture.availability.Connectivity} decides from the injected faults alone
 * which of them count, and {@link dev.plinth.lab.torture.availability.Availability} adds them up.
 */
@NullMarked
package dev.plinth.lab.torture.availability;

import org.jspecify.annotations.NullMarked;
