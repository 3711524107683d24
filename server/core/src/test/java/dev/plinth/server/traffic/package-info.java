/** Tests of counting the load. */
@NullMarked
package dev.plinth.server.traffic;

import org.jspecify.annotations.NullMarked;
