/** What the clients of a round do, and the checks that only one kind of traffic can make. */
@NullMarked
package dev.plinth.lab.torture.traffic;

import org.jspecify.annotations.NullMarked;
