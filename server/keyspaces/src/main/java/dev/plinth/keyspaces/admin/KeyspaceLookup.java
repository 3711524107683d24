package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Finds the keyspace that an operator means. After deletions and restores, the catalog can have
 * several keyspaces with the same name.
 */
public final class KeyspaceLookup {
    private KeyspaceLookup() {}

    /**
     * Returns the keyspace that has this name now, or throws if there is none. During a restore,
     * that is the old one.
     *
     * @param id a cluster ID that chooses among the keyspaces with this name; may be empty
     */
    public static KeyspaceEntry findLive(List<KeyspaceEntry> all, String name, String id)
            throws RefusedException {
        // false sorts first, so min() prefers the active keyspace.
        return requireMatches(all, name, id).stream()
                .filter(entry -> !entry.isDeleted())
                .min(Comparator.comparing(entry -> entry.state() != Keyspace.State.ACTIVE))
                .orElseThrow(() ->
                        RefusedException.withUnknownStatus(
                                "keyspace %s is deleted; plinth ctl keyspace undelete %s brings it back"
                                        .formatted(name, name)));
    }

    /**
     * Returns the keyspace to delete. With an ID, this may be one that is deleted already: the
     * operator then changes how long its files stay.
     */
    public static KeyspaceEntry findForDeletion(List<KeyspaceEntry> all, String name, String id)
            throws RefusedException {
        List<KeyspaceEntry> found = requireMatches(all, name, id);
        if (!id.isEmpty()) {
            return found.getFirst();
        }
        List<KeyspaceEntry> live = found.stream().filter(entry -> !entry.isDeleted()).toList();
        if (live.size() > 1) {
            throw askForId("keyspace " + name + " is being restored", live);
        }
        return findLive(all, name, id);
    }

    private static RefusedException askForId(String why, List<KeyspaceEntry> entries) {
        StringBuilder text = new StringBuilder(why).append("; choose one:");
        for (KeyspaceEntry entry : entries) {
            text.append("\n  --id ").append(entry.id()).append("  ");
            text.append(
                    switch (entry.state()) {
                        case CREATING -> "the new one";
                        case ACTIVE -> "the one that serves";
                        case DELETED -> "kept until " + entry.keptUntil();
                    });
        }
        return RefusedException.withUnknownStatus(text.toString());
    }

    /**
     * Returns the deleted keyspace of this name. If there are several, {@code id} must choose one.
     */
    static KeyspaceEntry findDeleted(List<KeyspaceEntry> all, String name, String id)
            throws RefusedException {
        List<KeyspaceEntry> found =
                requireMatches(all, name, id).stream().filter(KeyspaceEntry::isDeleted).toList();
        if (found.isEmpty()) {
            throw RefusedException.withUnknownStatus("keyspace " + name + " is not deleted");
        }
        if (found.size() > 1) {
            throw askForId("several deleted keyspaces have this name", found);
        }
        return found.getFirst();
    }

    private static List<KeyspaceEntry> requireMatches(
            List<KeyspaceEntry> all, String name, String id) throws RefusedException {
        List<KeyspaceEntry> found =
                all.stream()
                        .filter(entry -> entry.name().equals(name))
                        .filter(entry -> id.isEmpty() || entry.id().equals(id))
                        .toList();
        if (found.isEmpty()) {
            throw RefusedException.withUnknownStatus(
                    "there is no keyspace "
                            + SafeText.of(id.isEmpty() ? name : name + " with the ID " + id)
                            + "; see plinth ctl keyspace list");
        }
        return found;
    }

    /**
     * Returns the keyspaces with this name, or all if the name is empty. It leaves out those that
     * are deleted for good.
     */
    static List<KeyspaceEntry> entries(Catalog catalog, String name) {
        return catalog.keyspaces().stream()
                .filter(keyspace -> !keyspace.isExpired())
                .filter(keyspace -> name.isEmpty() || keyspace.name().equals(name))
                .sorted(Comparator.comparing(Keyspace::name).thenComparing(Keyspace::state))
                .map(KeyspaceEntry::of)
                .toList();
    }

    /**
     * Returns this member's replica of the keyspace that has this name now, or throws if it does
     * not run.
     */
    static Replica replica(LocalKeyspaces local, String name) throws RefusedException {
        long id =
                MemberIds.parse(findLive(entries(local.catalog(), name), name, /* id= */ "").id());
        Replica replica = local.replica(id);
        if (replica == null) {
            throw RefusedException.withUnknownStatus(
                    "keyspace %s does not run on this member: %s"
                            .formatted(
                                    name,
                                    Objects.requireNonNullElse(
                                            local.whyNotServing(id), "it is starting")));
        }
        return replica;
    }
}
