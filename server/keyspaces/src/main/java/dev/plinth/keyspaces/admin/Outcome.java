package dev.plinth.keyspaces.admin;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The result of a {@link ChangeRequest}. If the request only asks for a check, this is the result
 * that the change would have.
 *
 * @param member the ID of the member that responds, in hexadecimal
 * @param access what the change means for the main store's clients
 * @param keyspace the keyspace as it is after the change; null for a check, a deletion, and the
 *     main store
 * @param former the keyspace that was deleted, or that a restore has replaced
 * @param formerFiles where this member keeps the files of {@code former}
 * @param isStarting whether the keyspace was undeleted, but this member does not serve it yet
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

    /** Returns the outcome of a call that has changed nothing. */
    public static Outcome unchanged(
            String member, MainAccess access, @Nullable KeyspaceEntry keyspace) {
        return new Outcome(
                member,
                access,
                keyspace,
                /* former= */ null,
                /* formerFiles= */ null,
                /* isStarting= */ false,
                /* gains= */ List.of());
    }
}
