package dev.plinth.keyspaces.catalog;

import static dev.plinth.keyspaces.catalog.NameRules.quoted;
import static dev.plinth.keyspaces.catalog.NameRules.refused;

import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks and applies each {@link CatalogChange}. The result depends only on the change, the catalog
 * and the members, which are the same everywhere at the same entry. A refused change has no effect.
 *
 * <p>A keyspace is <i>live</i> if it is not deleted. An <i>assignment</i> records which replica ID
 * a member has in a keyspace. It is <i>unconfirmed</i> while that replica may have no vote. An
 * <i>orphan</i> is a keyspace without replicas, because the main store was restored without it. A
 * <i>retired</i> name is a server or client name that no keyspace has any more. The catalog
 * remembers it, so that its clients do not reach another store instead.
 */
final class CatalogRules {
    /**
     * The maximum number of keyspaces including the deleted ones. It bounds the size of the
     * catalog, and the files that deleted keyspaces keep.
     */
    static final int RECORDS_MAX = 3 * Catalog.KEYSPACES_MAX;

    private final CatalogContent content;
    private final ClusterView members;

    CatalogRules(CatalogContent content, ClusterView members) {
        this.content = content;
        this.members = members;
    }

    /**
     * Applies a change. Each port or name that it moves to another store gets a {@link RouteFence},
     * which blocks it until all members have confirmed the move.
     *
     * @param serial the number of its entry among the catalog's entries
     */
    void apply(CatalogChange change, long serial) throws RefusedException {
        RouteFenceRules fences = new RouteFenceRules(content, members.members().keySet());
        Map<ClientRoute, Long> ownersBefore = fences.owners(change);
        switch (change) {
            case CatalogChange.Create it -> create(it);
            case CatalogChange.Assign it -> assign(it);
            case CatalogChange.ConfirmVoter it -> confirmVoter(it);
            case CatalogChange.Activate it -> activate(it);
            case CatalogChange.Update it -> update(it);
            case CatalogChange.Delete it -> delete(it);
            case CatalogChange.Undelete it -> undelete(requireKeyspace(it.clusterId()));
            case CatalogChange.Expire it -> expire(it);
            case CatalogChange.FilesDeleted it -> recordFilesDeleted(it);
            case CatalogChange.Leave it -> setLeaving(it);
            case CatalogChange.ConfirmRoutes it -> fences.confirm(it);
            case CatalogChange.Decide it ->
                    content.setPolicy(content.catalog().access().policyAfter(it.decision()));
            // CatalogStore has already handled these two.
            case CatalogChange.Compare _, CatalogChange.Copy _ -> {}
        }
        fences.fenceMoved(ownersBefore, serial);
        if (!content.policy().equals(AccessPolicy.NONE) && mayChangeAccess(change)) {
            content.setPolicy(content.catalog().access().adjustedPolicy());
        }
    }

    /**
     * Whether a change can affect the access policy. The other changes are frequent, and should not
     * cost a pass over all keyspaces.
     */
    private static boolean mayChangeAccess(CatalogChange change) {
        return switch (change) {
            case CatalogChange.Create _,
                    CatalogChange.Update _,
                    CatalogChange.Delete _,
                    CatalogChange.Undelete _,
                    CatalogChange.Decide _ ->
                    true;
            default -> false;
        };
    }

    private void create(CatalogChange.Create change) throws RefusedException {
        Keyspace known = content.get(change.clusterId());
        // The founder repeats its proposal until it knows the result.
        if (known != null
                && known.name().equals(change.name())
                && known.founderId() == change.founderId()) {
            return;
        }
        Keyspace created = checkCreation(change);
        content.put(created);
        content.unretire(created.address());
    }

    /** Checks a creation, and returns the keyspace that it would add. Changes nothing. */
    Keyspace checkCreation(CatalogChange.Create change) throws RefusedException {
        String name = change.name();
        NameRules.checkName(name);
        if (change.clusterId() == 0 || content.get(change.clusterId()) != null) {
            throw refused("the cluster ID " + MemberIds.text(change.clusterId()) + " is taken");
        }
        if (requireStayingMember(change.founderId()).isLearner()) {
            throw refused("a learner cannot create a keyspace; send the call to a voter");
        }
        if (findByName(name, State.CREATING) != null) {
            throw refused(
                    "a creation or restore of keyspace "
                            + quoted(name)
                            + " has not ended; wait for it, or delete it");
        }
        if (content.keyspaces().size() >= RECORDS_MAX) {
            throw refused(
                    "the cluster has "
                            + RECORDS_MAX
                            + " keyspaces including the deleted ones, which is the limit;"
                            + " delete some of those again with a shorter time to keep their files");
        }
        Address address = change.address();
        long quotaBytes = change.quotaBytes();
        if (change.replacedId() == 0) {
            checkCanAdd(name, address);
            checkQuota(quotaBytes);
        } else {
            Keyspace replaced = findByName(name, State.ACTIVE);
            if (replaced == null || replaced.clusterId() != change.replacedId()) {
                throw refused("keyspace " + quoted(name) + " was deleted or restored meanwhile");
            }
            address = replaced.address();
            quotaBytes = replaced.quotaBytes();
        }
        return new Keyspace(
                name,
                change.clusterId(),
                State.CREATING,
                address,
                quotaBytes,
                change.founderId(),
                /* assignments= */ Map.of(change.founderId(), change.founderId()),
                /* keepUntilMillis= */ 0,
                new Keyspace.LifecycleFacts(
                        /* wasActive= */ false,
                        Math.max(0, change.keepReplacedMillis()),
                        /* isOrphan= */ false,
                        /* learners= */ Set.of(),
                        /* unconfirmed= */ Set.of()));
    }

    private void checkCanAdd(String name, Address address) throws RefusedException {
        Set<String> names = new HashSet<>();
        liveKeyspaces().forEach(each -> names.add(each.name()));
        if (names.contains(name)) {
            throw refused("a keyspace named " + quoted(name) + " exists already");
        }
        if (names.size() >= Catalog.KEYSPACES_MAX) {
            throw refused(
                    "the cluster has " + Catalog.KEYSPACES_MAX + " keyspaces, which is the limit");
        }
        checkAddress(name, address);
    }

    private void checkAddress(String name, Address address) throws RefusedException {
        NameRules.checkAddress(address);
        if (!name.equals(Catalog.MAIN)) {
            NameRules.checkNoConflict(address, content.mainAddress(), Catalog.MAIN);
        }
        for (Keyspace other : liveKeyspaces()) {
            if (!other.name().equals(name)) {
                NameRules.checkNoConflict(address, other.address(), other.name());
            }
        }
    }

    private static void checkQuota(long quotaBytes) throws RefusedException {
        if (quotaBytes < 0) {
            throw refused("the quota must not be negative");
        }
    }

    /** Records a member's replica ID, unless the catalog has a later one for that member. */
    private void assign(CatalogChange.Assign change) throws RefusedException {
        Keyspace keyspace = requireKeyspace(change.clusterId());
        if (keyspace.state() == State.DELETED || keyspace.isOrphan()) {
            throw refused("keyspace " + quoted(keyspace.name()) + " has no replicas");
        }
        long member = change.memberId();
        boolean isLearner = requireStayingMember(member).isLearner();
        long replica = change.replicaId();
        Long before = keyspace.assignments().get(member);
        if (replica == 0
                || !ReplicaIds.isOnMember(replica, member)
                || (before != null
                        && ReplicaIds.generation(replica, member)
                                < ReplicaIds.generation(before, member))) {
            throw refused(
                    "replica "
                            + MemberIds.text(replica)
                            + " is not the latest one of member "
                            + MemberIds.text(member));
        }
        Map<Long, Long> assignments = new HashMap<>(keyspace.assignments());
        assignments.put(member, replica);
        Set<Long> unconfirmed = new HashSet<>(keyspace.lifecycle().unconfirmed());
        // A new assignment is unconfirmed until a ConfirmVoter arrives for it. During a creation, a
        // voter of the cluster needs no such confirmation, because the creation ends only once that
        // member's replica has a vote.
        if (!assignments.equals(keyspace.assignments())
                && (isLearner || keyspace.state() == State.ACTIVE)) {
            unconfirmed.add(member);
        }
        content.put(keyspace.withAssignments(assignments).withUnconfirmed(unconfirmed));
    }

    private void confirmVoter(CatalogChange.ConfirmVoter change) throws RefusedException {
        Keyspace keyspace = requireKeyspace(change.clusterId());
        if (keyspace.state() != State.ACTIVE
                || keyspace.assignments().getOrDefault(change.memberId(), 0L)
                        != change.replicaId()) {
            throw refused(
                    "replica "
                            + MemberIds.text(change.replicaId())
                            + " has no seat in an active keyspace");
        }
        Map<Long, Long> assignments = new HashMap<>(keyspace.assignments());
        assignments.keySet().retainAll(members.members().keySet());
        Set<Long> unconfirmed = new HashSet<>(keyspace.lifecycle().unconfirmed());
        unconfirmed.retainAll(assignments.keySet());
        unconfirmed.remove(requireStayingMember(change.memberId()).id());
        content.put(keyspace.withAssignments(assignments).withUnconfirmed(unconfirmed));
    }

    private void activate(CatalogChange.Activate change) throws RefusedException {
        Keyspace keyspace = requireKeyspace(change.clusterId());
        if (keyspace.state() == State.DELETED || keyspace.isOrphan()) {
            throw refused("keyspace " + quoted(keyspace.name()) + " has no replicas");
        }
        if (keyspace.state() == State.ACTIVE) {
            return;
        }
        Keyspace replaced = findByName(keyspace.name(), State.ACTIVE);
        if (replaced != null) {
            long until = change.nowMillis() + keyspace.lifecycle().keepReplacedMillis();
            // The sum is negative if it has overflowed.
            content.put(asDeleted(replaced, until < 0 ? Long.MAX_VALUE : until));
        }
        content.put(keyspace.withState(State.ACTIVE, /* newKeepUntilMillis= */ 0));
    }

    private void update(CatalogChange.Update change) throws RefusedException {
        String name = change.name();
        boolean isMain = name.equals(Catalog.MAIN);
        // During a restore, two live keyspaces have this name.
        List<Keyspace> sameName =
                liveKeyspaces().stream().filter(each -> each.name().equals(name)).toList();
        if (!isMain && sameName.isEmpty()) {
            throw refused("there is no keyspace named " + quoted(name));
        }
        Address before = isMain ? content.mainAddress() : sameName.getFirst().address();
        if (!before.equals(change.before())) {
            throw refused("the address of " + quoted(name) + " has changed meanwhile; try again");
        }
        if (isMain && change.after().port() != 0) {
            throw refused("the ports of the main store are those of --listen-client-urls");
        }
        checkAddress(name, change.after());
        if (isMain) {
            content.setMainAddress(change.after());
        } else {
            checkQuota(change.quotaBytes());
            sameName.forEach(
                    each -> content.put(each.withSettings(change.after(), change.quotaBytes())));
            retireUnused(before);
            content.unretire(change.after());
            content.forgetOldestRetired();
        }
    }

    /**
     * Marks a keyspace as deleted. If it is deleted already, this only changes how long it keeps
     * its files.
     */
    private void delete(CatalogChange.Delete change) throws RefusedException {
        Keyspace keyspace = requireKeyspace(change.clusterId());
        if (change.isOnlyIfCreating() && keyspace.state() != State.CREATING) {
            throw refused("the creation of keyspace " + quoted(keyspace.name()) + " has ended");
        }
        if (!keyspace.isExpired()) {
            content.put(asDeleted(keyspace, change.keepUntilMillis()));
        }
        if (keyspace.state() != State.DELETED) {
            retireUnused(keyspace.address());
        }
        // Forgetting a retired name can give its clients access. So this happens only when an
        // operator deletes a keyspace, and not when a member gives up a creation.
        if (!change.isOnlyIfCreating()) {
            content.forgetOldestRetired();
        }
    }

    /**
     * Returns the record of a keyspace after its deletion. Its raft group stops, so a learner that
     * the cluster promotes later remains a learner in the group. The record therefore lists the
     * current learners.
     */
    private Keyspace asDeleted(Keyspace keyspace, long keepUntilMillis) {
        // The time is at least 1, because 0 would mean that the keyspace has expired.
        Keyspace deleted = keyspace.withState(State.DELETED, Math.max(1, keepUntilMillis));
        if (keyspace.state() == State.DELETED) {
            return deleted;
        }
        Set<Long> learners = new HashSet<>(members.confState().learners());
        learners.retainAll(keyspace.assignments().keySet());
        // The group may have removed a leaving member, even if the cluster keeps it after all.
        Set<Long> unconfirmed = new HashSet<>(content.leavingMembers());
        unconfirmed.retainAll(keyspace.assignments().keySet());
        unconfirmed.addAll(keyspace.lifecycle().unconfirmed());
        return deleted.withLifecycle(keyspace.isOrphan(), learners).withUnconfirmed(unconfirmed);
    }

    /** Retires each of these names unless a live keyspace has it. */
    private void retireUnused(Address names) {
        List<String> servers = new ArrayList<>(names.serverNames());
        List<String> clients = new ArrayList<>(names.clientNames());
        for (Keyspace each : liveKeyspaces()) {
            servers.removeAll(each.address().serverNames());
            clients.removeAll(each.address().clientNames());
        }
        content.retire(new Address(/* port= */ 0, servers, clients));
    }

    private void undelete(Keyspace keyspace) throws RefusedException {
        String name = quoted(keyspace.name());
        if (keyspace.state() != State.DELETED) {
            throw refused("keyspace " + name + " is not deleted");
        }
        if (keyspace.isExpired()) {
            throw refused("the time to keep the files of keyspace " + name + " has passed");
        }
        if (!keyspace.lifecycle().wasActive()) {
            throw refused("the creation of keyspace " + name + " never ended; create it again");
        }
        checkMajority(keyspace);
        checkCanAdd(keyspace.name(), keyspace.address());
        content.put(keyspace.withState(State.ACTIVE, /* newKeepUntilMillis= */ 0));
        content.unretire(keyspace.address());
    }

    /**
     * Refuses an undelete unless the group will have a majority. A group that comes back without a
     * majority would block all removals of members. To be safe, every replica that may have a vote
     * counts toward the group's size, but only those known to have one count toward the majority.
     */
    private void checkMajority(Keyspace keyspace) throws RefusedException {
        List<Long> assigned = new ArrayList<>(keyspace.assignments().keySet());
        assigned.removeAll(keyspace.lifecycle().learners());
        if (assigned.stream().allMatch(this::staysInCluster)) {
            return;
        }
        UndeleteVoters voters = UndeleteVoters.of(keyspace, this::staysInCluster);
        if (!voters.hasMajority()) {
            throw refused(
                    "only "
                            + voters.available()
                            + " of the "
                            + voters.total()
                            + " members that had keyspace "
                            + quoted(keyspace.name())
                            + " are still in the cluster, have a vote in it and are not leaving;"
                            + " create a new one from its files, with plinth ctl keyspace create --from FOLDER");
        }
    }

    private boolean staysInCluster(long memberId) {
        return members.members().containsKey(memberId)
                && !content.leavingMembers().contains(memberId);
    }

    private void expire(CatalogChange.Expire change) throws RefusedException {
        Keyspace keyspace = requireKeyspace(change.clusterId());
        if (keyspace.isExpired()) {
            return;
        }
        if (keyspace.state() != State.DELETED
                || keyspace.keepUntilMillis() != change.keepUntilMillis()) {
            throw refused("keyspace " + quoted(keyspace.name()) + " keeps its files");
        }
        // From now on, the assignments list the members that have yet to delete their files. That
        // is every member, because a member makes its files before it records its assignment.
        Map<Long, Long> membersWithFiles = new HashMap<>();
        members.members().keySet().forEach(member -> membersWithFiles.put(member, member));
        content.put(
                keyspace.withState(State.DELETED, /* newKeepUntilMillis= */ 0)
                        .withAssignments(membersWithFiles));
    }

    private void recordFilesDeleted(CatalogChange.FilesDeleted change) throws RefusedException {
        Keyspace keyspace = requireKeyspace(change.clusterId());
        if (!keyspace.isExpired()) {
            throw refused("keyspace " + quoted(keyspace.name()) + " keeps its files");
        }
        Map<Long, Long> membersWithFiles = new HashMap<>(keyspace.assignments());
        membersWithFiles.remove(change.memberId());
        membersWithFiles.keySet().retainAll(members.members().keySet());
        if (membersWithFiles.isEmpty()) {
            content.remove(keyspace.clusterId());
        } else {
            content.put(keyspace.withAssignments(membersWithFiles));
        }
    }

    private void setLeaving(CatalogChange.Leave change) throws RefusedException {
        if (change.isLeaving()) {
            var _ = requireMember(change.memberId()); // throws if there is no such member
        } else if (content.leavingMembers().contains(change.memberId())
                && members.members().containsKey(change.memberId())) {
            markUnconfirmed(change.memberId());
        }
        content.setLeaving(change.memberId(), change.isLeaving());
        // Drop the marks of members that have left the cluster.
        for (long member : List.copyOf(content.leavingMembers())) {
            content.setLeaving(member, members.members().containsKey(member));
        }
    }

    /**
     * Marks a member's assignments as unconfirmed, because the groups may have removed its replicas
     * before its removal was withdrawn.
     */
    private void markUnconfirmed(long member) {
        for (Keyspace each : liveKeyspaces()) {
            if (!each.isOrphan() && each.assignments().containsKey(member)) {
                Set<Long> unconfirmed = new HashSet<>(each.lifecycle().unconfirmed());
                unconfirmed.add(member);
                content.put(each.withUnconfirmed(unconfirmed));
            }
        }
    }

    private ClusterMember requireMember(long id) throws RefusedException {
        ClusterMember member = members.members().get(id);
        if (member == null) {
            throw refused("the cluster has no member " + MemberIds.text(id));
        }
        return member;
    }

    /** Returns a member of the cluster, or throws if it is unknown or leaving. */
    private ClusterMember requireStayingMember(long id) throws RefusedException {
        if (content.leavingMembers().contains(id)) {
            throw refused("member " + MemberIds.text(id) + " is leaving the cluster");
        }
        return requireMember(id);
    }

    private Keyspace requireKeyspace(long clusterId) throws RefusedException {
        Keyspace keyspace = content.get(clusterId);
        if (keyspace == null) {
            throw refused("no keyspace has the cluster ID " + MemberIds.text(clusterId));
        }
        return keyspace;
    }

    private @Nullable Keyspace findByName(String name, State state) {
        return content.keyspaces().stream()
                .filter(each -> each.state() == state && each.name().equals(name))
                .findFirst()
                .orElse(null);
    }

    private List<Keyspace> liveKeyspaces() {
        return content.keyspaces().stream().filter(each -> each.state() != State.DELETED).toList();
    }
}
