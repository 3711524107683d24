/**
 * Records what clients and watchers saw in a torture round, and checks that a single store could
 * have given all these responses.
 */
@NullMarked
package dev.plinth.lab.torture.history;

import org.jspecify.annotations.NullMarked;
