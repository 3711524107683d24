/** Keeps the engines of replicas small, and divides the memory and the disk between all stores. */
@NullMarked
package dev.plinth.keyspaces.memory;

import org.jspecify.annotations.NullMarked;
