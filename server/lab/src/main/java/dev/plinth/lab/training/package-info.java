/**
 * The load under which {@code plinth train} records the classes and profiles that a member needs.
 */
@NullMarked
package dev.plinth.lab.training;

import org.jspecify.annotations.NullMarked;
