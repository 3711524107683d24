/**
 * Draws a picture of a page file. {@link dev.plinth.pagestore.map.PageMap} determines what each
 * page is, and {@link dev.plinth.pagestore.map.PageMapHtml} turns that into a self-contained HTML
 * file. Both only read. They also work on damaged files, and mark the damage.
 */
@NullMarked
package dev.plinth.pagestore.map;

import org.jspecify.annotations.NullMarked;
