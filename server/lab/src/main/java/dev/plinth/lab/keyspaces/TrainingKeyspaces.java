package dev.plinth.lab.keyspaces;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.Txn;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.server.sockets.FreePorts;
import java.io.IOException;

/**
 * The part of {@code plinth train} that uses keyspaces, so that their classes get into the JVM's
 * ahead-of-time cache. Without it, a member would have to load and verify these classes while an
 * operator waits for the first keyspace, and again at each start.
 */
public final class TrainingKeyspaces {
    private static final String NAME = "training";
    private static final Bytes KEY = Bytes.of("key");

    private TrainingKeyspaces() {}

    /**
     * Creates a keyspace, uses it on each member, and restores it.
     *
     * @param endpoint the endpoint of one member, without TLS
     * @param tlsEndpoints the TLS endpoints of all members, each on its own host
     */
    public static void run(String endpoint, String[] tlsEndpoints, TlsConfig tls)
            throws IOException {
        try (FreePorts port = FreePorts.reserve(1);
                KeyspaceAdminClient operator = new KeyspaceAdminClient(endpoint)) {
            operator.create(NAME, port.get(0));
            for (String member : tlsEndpoints) {
                String host = member.substring(0, member.lastIndexOf(':'));
                String url = "https://" + host + ":" + port.get(0);
                try (PlinthClient client = PlinthClient.builder(url).tls(tls).build()) {
                    var _ = client.kv().get(KEY);
                    var _ = client.kv().txn(Txn.of(Put.of(KEY, KEY)));
                }
            }
            // The result does not matter: this trains the code for reports.
            var _ = operator.leadershipCount();
            restore(operator);
        }
    }

    private static void restore(KeyspaceAdminClient operator) throws IOException {
        try {
            operator.restore(NAME, operator.save(NAME));
        } catch (IOException e) {
            // A container's disk may have less free space than a restore requires. The training is
            // useful all the same.
            if (!String.valueOf(e.getMessage()).contains(KeyspaceCalls.NO_ROOM)) {
                throw e;
            }
        }
    }
}
