/**
 * The faults that a round of the torture test injects: their kinds, their injection, and the record
 * of when they happened.
 */
@NullMarked
package dev.plinth.lab.torture.faults;

import org.jspecify.annotations.NullMarked;
