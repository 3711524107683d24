/** The load under which {@code plinth train} records what a member needs. */
@NullMarked
package dev.plinth.lab.training;

import org.jspecify.annotations.NullMarked;
