/** Tests that look into a member under the load of the laboratory. */
@NullMarked
package dev.plinth.lab.insight;

import org.jspecify.annotations.NullMarked;
