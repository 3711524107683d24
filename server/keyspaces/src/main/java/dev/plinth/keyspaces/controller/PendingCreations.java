package dev.plinth.keyspaces.controller;

import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A durable list of the cluster IDs of the keyspaces that this member has begun to create. An ID is
 * added before the files are made, and removed before they first run. So the files of a listed
 * keyspace have never served a client. Only such files may be deleted merely because the catalog
 * lacks their keyspace. Any thread may call the methods, and they block.
 */
public interface PendingCreations {
    Set<Long> all() throws IOException;

    void add(long clusterId) throws IOException;

    void remove(long clusterId) throws IOException;

    /** Returns a list that is stored in {@code file}, with one hexadecimal ID in each line. */
    static PendingCreations in(MarkFile file) {
        return new PendingCreations() {
            // Whether the last write has failed. The file may then show a removal that is not
            // durable, so remove() writes it again.
            private boolean isInDoubt;

            @Override
            public synchronized Set<Long> all() throws IOException {
                Set<Long> ids = new TreeSet<>();
                if (file.isSet()) {
                    // Skip a damaged line: the files of its keyspace are then never taken for those
                    // of a failed creation.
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
                if (ids.remove(clusterId) || isInDoubt) {
                    write(ids);
                }
            }

            private void write(Set<Long> ids) throws IOException {
                isInDoubt = true;
                file.set(ids.stream().map(MemberIds::text).collect(Collectors.joining("\n")));
                isInDoubt = false;
            }
        };
    }
}
