/** Generates load through gRPC, at little cost to the process that sends it. */
@NullMarked
package dev.plinth.lab.load;

import org.jspecify.annotations.NullMarked;
