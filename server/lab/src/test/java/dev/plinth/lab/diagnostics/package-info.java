/** Tests that look into a member under the load of the laboratory. */
@NullMarked
package dev.plinth.lab.diagnostics;

import org.jspecify.annotations.NullMarked;
