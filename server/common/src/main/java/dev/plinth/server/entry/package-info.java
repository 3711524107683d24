/** What the bytes of a log entry tell without being decoded. */
@NullMarked
package dev.plinth.server.entry;

import org.jspecify.annotations.NullMarked;
