package dev.plinth.keyspaces.admin;

import org.jspecify.annotations.Nullable;

/**
 * What a {@link Change} has done, or would do.
 *
 * @param member the member that responds, in hexadecimal
 * @param keyspace as it is afterwards; null for a check, and for the main store
 * @param former the group that a deletion or a restore has ended
 * @param formerFiles where this member keeps its files
 * @param isStarting whether an undelete has ended before this member could serve the keyspace
 */
public record Outcome(
        String member,
        MainAccess access,
        @Nullable KeyspaceEntry keyspace,
        @Nullable KeyspaceEntry former,
        @Nullable String formerFiles,
        boolean isStarting) {}
