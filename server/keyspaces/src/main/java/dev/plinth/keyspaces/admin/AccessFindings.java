package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes the findings of {@code plinth ctl doctor} about stores that admit more clients than an
 * operator may think.
 *
 * @param olderMembers describes each member that must be upgraded before the access policy takes
 *     effect
 * @param verifiesCertificates whether this member verifies client certificates, and so could tell
 *     clients apart by their names
 */
record AccessFindings(Catalog catalog, List<String> olderMembers, boolean verifiesCertificates) {
    private static final String RISK =
            "etcd or Plinth up to 0.4.0 may run as a member, where tenants can reach the main store";

    List<Diagnosis> all() {
        List<Diagnosis> findings = new ArrayList<>();
        addMain(findings);
        addOpenKeyspaces(findings);
        addOlderMembers(findings);
        return findings;
    }

    /**
     * Warns if the main store is open to all clients although client names are or were in use. A
     * client name is the common name in a certificate. Release 0.4.0 opened the main store when the
     * last client name of a keyspace was removed.
     */
    private void addMain(List<Diagnosis> findings) {
        List<String> listed = catalog.main().clientNames();
        if (catalog.policy().main() == AccessPolicy.Main.UNDECIDED
                && !catalog.access().guardsMain()
                && !(listed.isEmpty() && catalog.retired().clientNames().isEmpty())) {
            findings.add(
                    finding(
                            Severity.WARNING,
                            "the main store admits every client that no keyspace has listed, although "
                                    + (listed.isEmpty()
                                            ? "keyspaces have had client names"
                                            : "it lists " + KeyspaceFindings.some(listed)),
                            "List its clients, and run plinth ctl keyspace update main --admit listed."
                                    + " To keep it open, run that with --admit all."));
        }
    }

    private void addOpenKeyspaces(List<Diagnosis> findings) {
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
                                    + KeyspaceFindings.some(open),
                            "To restrict one, run plinth ctl keyspace update NAME --client-name."));
        }
    }

    private void addOlderMembers(List<Diagnosis> findings) {
        if (catalog.policy().olderMembers() == AccessPolicy.OlderMembers.ALLOWED) {
            findings.add(
                    finding(
                            Severity.WARNING,
                            RISK,
                            "Run plinth ctl keyspace update main --older-members refuse."));
        } else if (!olderMembers.isEmpty()) {
            findings.add(
                    finding(
                            Severity.WARNING,
                            RISK + ": " + String.join(", and ", olderMembers),
                            "Upgrade, start or remove such a member. The cluster then keeps older ones out."));
        }
    }

    private static Diagnosis finding(Severity level, String text, String remedy) {
        return Diagnosis.of(level, KeyspaceFindings.TOPIC, text, remedy);
    }
}
