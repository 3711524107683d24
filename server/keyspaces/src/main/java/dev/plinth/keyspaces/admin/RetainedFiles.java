package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.memory.FolderSize;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Makes the notes of {@code plinth ctl doctor} about the files of deleted keyspaces and of replaced
 * replicas. They take disk space, but count toward no running keyspace.
 *
 * @param folder the folder that contains a folder for each replica
 */
record RetainedFiles(Disk disk, Path folder) {
    List<Diagnosis> findings(Catalog catalog) throws IOException {
        Set<String> deleted =
                catalog.keyspaces().stream()
                        .filter(each -> each.state() == Keyspace.State.DELETED)
                        .map(each -> each.name() + "." + MemberIds.text(each.clusterId()))
                        .collect(Collectors.toSet());
        long deletedBytes = 0;
        long replacedBytes = 0;
        for (String name : disk.exists(folder) ? disk.list(folder) : List.<String>of()) {
            if (deleted.contains(name)) {
                deletedBytes += FolderSize.of(disk, folder.resolve(name));
            } else if (name.endsWith(".aside")) {
                replacedBytes += FolderSize.of(disk, folder.resolve(name));
            }
        }
        List<Diagnosis> findings = new ArrayList<>();
        if (deletedBytes > 0) {
            findings.add(
                    note(
                            "deleted keyspaces",
                            deletedBytes,
                            "plinth ctl keyspace list --deleted shows for how long. To free the space now, and for good: plinth ctl keyspace delete NAME --id ID --keep 0s."));
        }
        if (replacedBytes > 0) {
            findings.add(
                    note(
                            "replicas that were replaced",
                            replacedBytes,
                            "Once plinth ctl keyspace status is healthy, delete the folders DATA-DIR/keyspaces/*.aside."));
        }
        return findings;
    }

    private static Diagnosis note(String owners, long bytes, String remedy) {
        return Diagnosis.of(
                Severity.NOTE,
                KeyspaceFindings.TOPIC,
                "the files of " + owners + " take " + Amounts.bytes((double) bytes),
                remedy);
    }
}
