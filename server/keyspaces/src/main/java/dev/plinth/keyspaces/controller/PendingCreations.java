package dev.plinth.keyspaces.controller;

import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A durable list of the cluster IDs of the keyspaces that this member has begun to create. An ID is
 * added before the keyspace's files are made, and removed before its replica first starts. So the
 * files of a listed keyspace have never served a client. If the catalog lacks a keyspace, that
 * alone justifies deleting its files only if it is listed here. Any thread may call the methods,
 * and they block.
 */
public interface PendingCreations {
    Set<Long> all() throws IOException;

    void add(long clusterId) throws IOException;

    void remove(long clusterId) throws IOException;

    /** Returns a list that is stored in {@code file}, with one hexadecimal ID in each line. */
    static PendingCreations storedIn(MarkFile file) {
        return new PendingCreations() {
            // After a failed write, the file may show a removal that is not durable, so remove()
            // writes it again.
            private boolean hasLastWriteFailed;

            @Override
            public synchronized Set<Long> all() throws IOException {
                Set<Long> ids = new TreeSet<>();
                if (file.isSet()) {
                    // Skip a damaged line. That is safe: at worst, the files of a failed creation
                    // are kept.
                    file.text()
                            .lines()
                            .filter(line -> line.matches("[0-9a-f]{1,16}"))
                            .forEach(line -> ids.add(MemberIds.parse(line)));
                }
                return ids;
            }

            @Override
            public synchronized void add(long clusterId) throws IOException {
                Set<Long> ids = all();
                ids.add(clusterId);
                write(ids);
            }

            @Override
            public synchronized void remove(long clusterId) throws IOException {
                Set<Long> ids = all();
                if (ids.remove(clusterId) || hasLastWriteFailed) {
                    write(ids);
                }
            }

            private void write(Set<Long> ids) throws IOException {
                hasLastWriteFailed = true;
                file.set(ids.stream().map(MemberIds::text).collect(Collectors.joining("\n")));
                hasLastWriteFailed = false;
            }
        };
    }
}
