package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;

/**
 * Refuses an update that would let more clients into a store than the operator has asked for.
 * Stores admit clients by their <i>client names</i>, the common names in their certificates.
 *
 * @param current the catalog before the update
 * @param decisions the changes of the access policy that the operator has asked for
 * @param olderMembers describes each member that must be upgraded before the access policy takes
 *     effect
 */
record OpeningRules(
        Catalog current, List<AccessPolicy.Decision> decisions, List<String> olderMembers) {
    /**
     * Checks a keyspace's new address. A keyspace without client names admits every client that no
     * keyspace lists or has listed. So this refuses to remove the last name, unless the operator
     * has confirmed that.
     */
    void checkKeyspace(Keyspace keyspace, Address after) throws RefusedException {
        if (keyspace.address().clientNames().isEmpty() || !after.clientNames().isEmpty()) {
            return;
        }
        if (!decisions.contains(AccessPolicy.Decision.ADMIT_ALL)) {
            throw RefusedException.withUnknownStatus(
                    ("nothing was changed: without client names, keyspace %s would admit every client"
                                    + " that no keyspace lists or has listed. To shut its clients out,"
                                    + " replace their names with --client-name, or delete it. To open"
                                    + " it, repeat this command with --admit all")
                            .formatted(keyspace.name()));
        }
        if (current.access().isNeededToKeepMainClosed(keyspace)) {
            throw RefusedException.withUnknownStatus(
                    "nothing was changed: without this keyspace's client names, a member of release"
                            + " 0.4.0 would open the main store to every client"
                            + (olderMembers.isEmpty()
                                    ? ", and the members have yet to confirm their release; try again"
                                    : ", and "
                                            + String.join(", and ", olderMembers)
                                            + "; upgrade, start or remove such a member first"));
        }
    }

    /** Returns the catalog after an update of the main store, or refuses the update's decisions. */
    Catalog catalogAfterMainUpdate(Address after) throws RefusedException {
        Catalog next = current.withMainAddress(after);
        for (AccessPolicy.Decision decision : decisions) {
            next = next.with(next.access().policyAfter(decision));
        }
        // The catalog keeps a decision about older members only while client names or server names
        // are in use.
        if (decisions.contains(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS)
                && !next.access().routesByName()) {
            throw RefusedException.withUnknownStatus(
                    "nothing was changed: older members can only be refused while the main store"
                            + " admits only listed clients, or a keyspace has a server name");
        }
        // ChangeExecutor applies the decision to allow older members before the rest of the update.
        // No names would be in use at that point, so the catalog would drop that decision.
        if (decisions.contains(AccessPolicy.Decision.ALLOW_OLDER_MEMBERS)
                && next.access().routesByName()
                && !current.access().routesByName()) {
            throw RefusedException.withUnknownStatus(
                    "nothing was changed: give --admit listed first, and --older-members allow in a"
                            + " second command");
        }
        return next;
    }
}
