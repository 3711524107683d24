package dev.plinth.keyspaces.controller;

import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A durable note of the keyspaces that this member has begun to create. An ID is added before the
 * files are made, and removed before they first run. So the files of a listed keyspace have never
 * served a client. Only such files may be deleted merely because the catalog lacks their keyspace.
 * Any thread; the methods block.
 */
public interface PendingCreations {
    Set<Long> all() throws IOException;

    void add(long clusterId) throws IOException;

    void remove(long clusterId) throws IOException;

    static PendingCreations in(MarkFile file) {
        return new PendingCreations() {
            // A failed write may show in the page cache without being durable.
            private boolean isInDoubt;

            @Override
            public synchronized Set<Long> all() throws IOException {
                Set<Long> ids = new TreeSet<>();
                if (file.isSet()) {
                    // A damaged line proves nothing, so its files stay.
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
