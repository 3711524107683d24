/** The packaged test server in other people's projects, beside their versions of its libraries. */
@NullMarked
package dev.plinth.testing.frameworks;

import org.jspecify.annotations.NullMarked;
