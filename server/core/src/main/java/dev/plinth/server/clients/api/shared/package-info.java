/** What several services need: proposals, the check for space, and news of the leader. */
@NullMarked
package dev.plinth.server.clients.api.shared;

import org.jspecify.annotations.NullMarked;
