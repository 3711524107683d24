/** Tests of the direct calls. */
@NullMarked
package dev.plinth.tools.direct;

import org.jspecify.annotations.NullMarked;
