/** How a part refuses to start, when the process is warm, and in which order the parts stop. */
@NullMarked
package dev.plinth.server.lifecycle;

import org.jspecify.annotations.NullMarked;
