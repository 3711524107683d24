package dev.plinth.lab.torture.keyspaces;

import dev.plinth.keyspaces.admin.KeyspaceEntry;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What the cluster's list of keyspaces must contain, according to the acknowledged changes of one
 * {@link Tenant}. Each creation or restore makes a new raft group. At most one of the tenant's
 * groups is <em>live</em>, which means that it serves. The others are deleted: either
 * <em>kept</em>, so that they can be undeleted, or <em>purged</em> with their files.
 */
final class Expectations {
    /**
     * A raft group: its entry in the list after its last change, and the writes that it must
     * contain.
     */
    record Group(KeyspaceEntry entry, ExpectedContents contents) {}

    private @Nullable Group live;
    private final List<Group> kept = new ArrayList<>();

    /** The cluster IDs of the purged groups. */
    private final Set<String> purged = new HashSet<>();

    @Nullable Group live() {
        return live;
    }

    /** Returns the deleted groups that can be undeleted. */
    List<Group> kept() {
        return List.copyOf(kept);
    }

    /** Records that a group serves now. If it replaces another live group, that one is kept. */
    void recordActivation(Group group) {
        if (live != null && !live.entry().id().equals(group.entry().id())) {
            kept.add(live);
        }
        kept.removeIf(each -> each.entry().id().equals(group.entry().id()));
        live = group;
    }

    void recordDeletion(Group group, boolean isKept) {
        live = null;
        if (isKept) {
            kept.add(group);
        } else {
            purged.add(group.entry().id());
        }
    }

    /**
     * Stops expecting anything of the live and the kept groups, because a change with an unknown
     * outcome may still affect them.
     */
    void forget() {
        live = null;
        kept.clear();
    }

    /** Checks a current list of keyspaces. Returns what is wrong with it, or null. */
    @Nullable String findMismatch(List<KeyspaceEntry> listed) {
        if (live != null && !listed.contains(live.entry())) {
            return "it lacks " + live.entry();
        }
        for (Group group : kept) {
            String id = group.entry().id();
            if (listed.stream().noneMatch(each -> each.id().equals(id) && each.isDeleted())) {
                return "it does not have " + id + " as deleted";
            }
        }
        return listed.stream()
                .filter(each -> purged.contains(each.id()) && !each.isDeleted())
                .map(each -> "it has the deleted " + each)
                .findFirst()
                .orElse(null);
    }
}
