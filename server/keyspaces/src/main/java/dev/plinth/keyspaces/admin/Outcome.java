package dev.plinth.keyspaces.admin;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link ChangeRequest} has done, or would do.
 *
 * @param member the member that responds, in hexadecimal
 * @param keyspace as it is afterwards; null for a check, and for the main store
 * @param former the keyspace that was deleted, or that a restore has replaced
 * @param formerFiles where this member keeps the files of {@code former}
 * @param isStarting whether an undelete has ended before this member could serve the keyspace
 * @param gains a sentence for each store to which the change has given clients access
 */
public record Outcome(
        String member,
        MainAccess access,
        @Nullable KeyspaceEntry keyspace,
        @Nullable KeyspaceEntry former,
        @Nullable String formerFiles,
        boolean isStarting,
        List<String> gains) {
    public Outcome {
        // Release 0.4.0 does not send this field.
        gains = List.copyOf(Objects.requireNonNullElse(gains, List.of()));
    }

    /** For a call that has changed nothing. */
    public static Outcome unchanged(
            String member, MainAccess access, @Nullable KeyspaceEntry keyspace) {
        return new Outcome(member, access, keyspace, null, null, false, List.of());
    }
}
