/**
 * {@code --audit-log}: one line of JSON for each write, administrative call and refusal. {@link
 * dev.plinth.server.audit.AuditLog} is the entry point.
 */
@NullMarked
package dev.plinth.server.audit;

import org.jspecify.annotations.NullMarked;
