/**
 * Decodes requests, and encodes responses and errors. A write keeps its bytes for the log entry,
 * and a response is copied straight from the store.
 */
@NullMarked
package dev.plinth.server.clients.encoding;

import org.jspecify.annotations.NullMarked;
