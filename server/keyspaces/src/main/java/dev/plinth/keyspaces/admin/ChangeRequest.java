package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An operator's request to change a keyspace, as {@code plinth ctl keyspace} sends it. Each action
 * ignores the fields that it does not need. It is sent as JSON, so the constructors replace the
 * nulls of missing fields.
 *
 * @param keyspace its name; {@code main} can only be updated
 * @param id the keyspace's cluster ID, in hexadecimal. If empty, the name alone selects the
 *     keyspace
 * @param settings the new settings, for a creation or an update
 * @param keepMillis how long the files stay after a deletion or a restore
 * @param content the snapshot to create or restore it from
 * @param ownServerNames the TLS server names with which the caller connects. An empty name stands
 *     for a connection without one
 * @param force whether to make the change even if it shuts out other connected clients, or leads
 *     them to another store
 */
public record ChangeRequest(
        Action action,
        String keyspace,
        String id,
        @Nullable Settings settings,
        long keepMillis,
        @Nullable Content content,
        List<String> ownServerNames,
        boolean force) {
    /**
     * What to do. {@code REPAIR} replaces the replica on the member that gets the call, and {@code
     * DISARM} ends the keyspace's alarms.
     */
    public enum Action {
        CREATE,
        UPDATE,
        DELETE,
        UNDELETE,
        RESTORE,
        REPAIR,
        DISARM
    }

    /**
     * The settings that a store is to have.
     *
     * @param before the store's address as the operator last saw it. An update fails if it has
     *     changed since
     * @param decisions the changes of the access policy in an update of the main store. For a
     *     keyspace, only {@code ADMIT_ALL} has an effect: it allows removing the last client name
     */
    public record Settings(
            Address before,
            Address address,
            long quotaBytes,
            List<AccessPolicy.Decision> decisions) {
        public Settings(Address before, Address address, long quotaBytes) {
            this(before, address, quotaBytes, List.of());
        }

        public Settings {
            decisions = List.copyOf(Objects.requireNonNullElse(decisions, List.of()));
            before = Objects.requireNonNullElse(before, Address.NONE);
            Objects.requireNonNull(address, "the settings have no address");
        }
    }

    /**
     * The snapshot from which a keyspace is created or restored.
     *
     * @param upload the ID of its {@link Transfer}; not needed if the request is only checked, and
     *     not carried out
     * @param revision its revision, which a restore compares with that of the live keyspace
     */
    public record Content(String upload, long bytes, long revision) {
        public Content {
            upload = Objects.requireNonNullElse(upload, "");
        }
    }

    public ChangeRequest {
        Objects.requireNonNull(action, "the action is missing or unknown");
        Objects.requireNonNull(keyspace, "the keyspace is missing");
        id = Objects.requireNonNullElse(id, "");
        ownServerNames = List.copyOf(Objects.requireNonNullElse(ownServerNames, List.of("")));
    }

    public ChangeRequest withContent(Content snapshot) {
        return new ChangeRequest(
                action, keyspace, id, settings, keepMillis, snapshot, ownServerNames, force);
    }
}
