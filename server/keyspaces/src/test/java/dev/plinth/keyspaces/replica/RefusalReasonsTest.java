package dev.plinth.keyspaces.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmRequest.AlarmAction;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import dev.plinth.pagestore.error.DatabaseException;
import io.grpc.Status;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A keyspace reports the reasons for refusals that are no {@linkplain ShortageTest shortage}. */
class RefusalReasonsTest extends OnSmallDisks {
    private static final Keyspace FIRST = TestHost.keyspace("k1", 1, 0, 0);

    private static List<String> reasons(Watched store) {
        return KeyspaceObstacles.inReplica(store.replica()).stream()
                .map(KeyspaceObstacles.FoundObstacle::metricLabel)
                .toList();
    }

    private static void setCorrupt(TenantClient client, AlarmAction action) throws Exception {
        succeed(
                client,
                MaintenanceGrpc.getAlarmMethod(),
                AlarmRequest.newBuilder()
                        .setAction(action)
                        .setAlarm(AlarmType.CORRUPT)
                        .setMemberID(1)
                        .build());
    }

    @Test
    void alarmCorrupt() throws Exception {
        Watched store = found(1, 0);
        TenantClient client = new TenantClient(store.replica());
        setCorrupt(client, AlarmAction.ACTIVATE);
        assertThat(put(client, "k", 1)).asString().contains("corrupt cluster");
        assertThat(reasons(store)).containsExactly("alarm-corrupt");

        setCorrupt(client, AlarmAction.DEACTIVATE);
        assertThat(put(client, "k", 1)).matches(Status::isOk);
        assertThat(reasons(store)).isEmpty();
    }

    @Test
    void replicaThatJoins() throws Exception {
        Watched leader = found(1, 0);
        TestHost other = host(new SmallDisk(folder.resolve("b")), "b");
        other.replicas.createEmptyFiles(FIRST, 2);
        Watched joining = other.open(FIRST);
        // A replica that has just started is given some seconds to find its leader.
        for (int i = 0; i < 100; i++) {
            passTime();
        }
        assertThat(reasons(joining)).contains("no-leader");

        leader.replica()
                .clusterCalls()
                .addLearner(2, List.of("http://localhost:2"))
                .toCompletableFuture()
                .join();
        TenantClient client = new TenantClient(joining.announced().replica());
        assertThat(put(client, "k", 1)).asString().contains("learner");
        assertThat(reasons(joining)).contains("learner").doesNotContain("no-leader");
    }

    @Test
    void damagedPageOfTheOnlyReplica() throws Exception {
        Watched store = found(1, 0);
        store.put("k", "marker".repeat(2000));
        // A start reads only the pages that are newer than the saved index.
        for (int i = 0; i < 8; i++) {
            store.put("later", "v".repeat(4000));
        }
        store.replica().opened().backend().get().forceCommit();
        store.replica().opened().store().compactor().saveIndexSoon().toCompletableFuture().join();
        store.replica().close();
        Path database = store.replica().opened().context().dir().database();
        String content = Files.readString(database, ISO_8859_1);
        Files.writeString(database, content.replace("marker", "broken"), ISO_8859_1);

        Watched reopened = host.open(FIRST);
        assertThat(reasons(reopened)).doesNotContain("damaged-page");
        assertThatThrownBy(() -> reopened.replica().opened().store().hashKv(0))
                .isInstanceOf(DatabaseException.Corrupted.class);
        assertThat(reasons(reopened)).contains("damaged-page");
    }
}
