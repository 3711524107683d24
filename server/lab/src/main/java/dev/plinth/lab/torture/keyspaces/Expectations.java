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
 * groups is live, and the others are deleted and kept, or purged.
 */
final class Expectations {
    /** A raft group, as its last change has left it. */
    record Group(KeyspaceEntry entry, Contents contents) {}

    private @Nullable Group live;
    private final List<Group> kept = new ArrayList<>();
    private final Set<String> purged = new HashSet<>();

    @Nullable Group live() {
        return live;
    }

    /** The deleted groups that can come back. */
    List<Group> kept() {
        return List.copyOf(kept);
    }

    /** The group serves now. One that it replaces keeps its files. */
    void activated(Group group) {
        if (live != null && !live.entry().id().equals(group.entry().id())) {
            kept.add(live);
        }
        kept.removeIf(each -> each.entry().id().equals(group.entry().id()));
        live = group;
    }

    void deleted(Group group, boolean isKept) {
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
    @Nullable String contradiction(List<KeyspaceEntry> listed) {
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
