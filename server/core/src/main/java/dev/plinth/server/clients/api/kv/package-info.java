/**
 * The service KV: ranges, puts, deletions and transactions. Each is a {@code KvCall}, which {@code
 * Admission} leads through its checks and waits, and {@code KvService} then reads or proposes.
 */
@NullMarked
package dev.plinth.server.clients.api.kv;

import org.jspecify.annotations.NullMarked;
