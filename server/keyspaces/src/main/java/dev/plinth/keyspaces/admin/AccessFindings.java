package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import java.util.ArrayList;
import java.util.List;

/**
 * Creates the findings of {@code plinth ctl doctor} about stores that admit more clients than an
 * operator may expect. A store can list the names of the clients that it admits. A client name is
 * the common name in a certificate.
 *
 * @param olderMembers describes each member that must be upgraded before the access policy takes
 *     effect
 * @param verifiesCertificates whether this member verifies client certificates, and so could tell
 *     clients apart by their names
 */
record AccessFindings(Catalog catalog, List<String> olderMembers, boolean verifiesCertificates) {
    private static final String OLDER_MEMBER_WARNING =
            "etcd or Plinth up to 0.4.0 may run as a member, where tenants can reach the main store";

    List<Diagnosis> all() {
        List<Diagnosis> findings = new ArrayList<>();
        warnIfMainStoreIsOpen(findings);
        noteOpenKeyspaces(findings);
        warnOfOlderMembers(findings);
        return findings;
    }

    /**
     * Warns if the main store is open to all clients although client names are or were in use.
     * Release 0.4.0 opened the main store when the last client name of a keyspace was removed.
     */
    private void warnIfMainStoreIsOpen(List<Diagnosis> findings) {
        List<String> listed = catalog.mainAddress().clientNames();
        if (catalog.policy().main() == AccessPolicy.MainStoreAccess.UNDECIDED
                && !catalog.access().mainAdmitsOnlyListed()
                && !(listed.isEmpty() && catalog.retiredNames().clientNames().isEmpty())) {
            findings.add(
                    finding(
                            Severity.WARNING,
                            "the main store admits every client that no keyspace has listed, although "
                                    + (listed.isEmpty()
                                            ? "keyspaces have had client names"
                                            : "it lists " + KeyspaceFindings.joinFirstFew(listed)),
                            "List its clients, and run plinth ctl keyspace update main --admit listed."
                                    + " To keep it open, run that with --admit all."));
        }
    }

    private void noteOpenKeyspaces(List<Diagnosis> findings) {
        List<String> open =
                catalog.keyspaces().stream()
                        .filter(each -> each.state() != Keyspace.State.DELETED)
                        .filter(each -> each.address().clientNames().isEmpty())
                        .map(Keyspace::name)
                        .distinct()
                        .sorted()
                        .toList();
        if (verifiesCertificates && !open.isEmpty()) {
            findings.add(
                    finding(
                            Severity.NOTE,
                            "open to every client that no keyspace lists or has listed: "
                                    + KeyspaceFindings.joinFirstFew(open),
                            "To restrict one, run plinth ctl keyspace update NAME --client-name."));
        }
    }

    private void warnOfOlderMembers(List<Diagnosis> findings) {
        if (catalog.policy().olderMembers() == AccessPolicy.OlderMembers.ALLOWED) {
            findings.add(
                    finding(
                            Severity.WARNING,
                            OLDER_MEMBER_WARNING,
                            "Run plinth ctl keyspace update main --older-members refuse."));
        } else if (!olderMembers.isEmpty()) {
            findings.add(
                    finding(
                            Severity.WARNING,
                            OLDER_MEMBER_WARNING + ": " + String.join(", and ", olderMembers),
                            "Upgrade, start or remove such a member. The cluster then keeps older ones out."));
        }
    }

    private static Diagnosis finding(Severity level, String text, String remedy) {
        return Diagnosis.of(level, KeyspaceFindings.TOPIC, text, remedy);
    }
}
