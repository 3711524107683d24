/**
 * HTML pages with SVG charts, and progress bars, for the commands that measure performance. Each
 * page is a single file and needs no library.
 */
@NullMarked
package dev.plinth.report;

import org.jspecify.annotations.NullMarked;
