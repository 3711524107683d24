/**
 * What clients and watchers saw in a round, and the check that one store could have given these
 * responses.
 */
@NullMarked
package dev.plinth.lab.torture.history;

import org.jspecify.annotations.NullMarked;
