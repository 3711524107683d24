/** Tests of {@code plinth torture}: its judges by histories that are right and wrong. */
@NullMarked
package dev.plinth.lab.torture;

import org.jspecify.annotations.NullMarked;
