/**
 * The member processes of a torture round, and the proxies and special disks with which faults are
 * injected.
 */
@NullMarked
package dev.plinth.lab.torture.cluster;

import org.jspecify.annotations.NullMarked;
