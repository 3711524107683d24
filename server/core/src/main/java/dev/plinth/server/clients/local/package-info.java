/** Calls to the member's own services, for the JSON gateway, locks and elections. */
@NullMarked
package dev.plinth.server.clients.local;

import org.jspecify.annotations.NullMarked;
