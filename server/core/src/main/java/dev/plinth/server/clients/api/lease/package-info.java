/** The service Lease, and the renewals and queries that the leader answers for all members. */
@NullMarked
package dev.plinth.server.clients.api.lease;

import org.jspecify.annotations.NullMarked;
