/**
 * Creates, changes and deletes keyspaces during a round of the torture test, and checks all
 * keyspaces at the round's end.
 */
@NullMarked
package dev.plinth.lab.torture.keyspaces;

import org.jspecify.annotations.NullMarked;
