package dev.plinth.server.boot.warmup;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchProgressRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.server.boot.warmup.ScratchResponseReader.Response;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Makes the calls of a warm-up, whose purpose is to get the server's code compiled. They are mostly
 * the calls of Kubernetes' API server, and go to a temporary ("scratch") member.
 *
 * <p>The optimizing compiler leaves out each branch that it has not seen taken, and compiles the
 * method again when a call takes it. So the load mixes all kinds of calls from the first round on,
 * both singly and in bursts. Even the rare kinds occur at least once in a few hundred rounds. Not
 * thread-safe.
 */
final class ScratchLoad {
    /** How many connections the load needs. */
    static final int CLIENTS = 3;

    private static final int KEYS = 600;
    private static final int BURST_MAX = 64;
    private static final int PAGE_KEYS = 500;

    /** A bound for what a write adds to the log besides its value. */
    private static final int ENTRY_OVERHEAD_BYTES = 400;

    private static final long KEPT_REVISIONS = 100;
    private static final long LEASE_SECONDS = 3600;
    private static final ByteString PREFIX = ByteString.copyFromUtf8("/registry/pods/");
    private static final ByteString END = ByteString.copyFromUtf8("/registry/pods0");

    private static final ByteString POD_VALUE = value(4096);

    /**
     * The values that are written. The largest needs several HTTP/2 frames and several TLS records.
     */
    private static final List<ByteString> VALUES =
            List.of(value(200), value(1000), POD_VALUE, value(20_000));

    /**
     * A call that waits for its response. {@code key} is the index of the key that it changes, or
     * -1.
     */
    private record PendingCall(Response response, int key, boolean deletes) {}

    private final List<ScratchClient> clients;
    private final RandomGenerator random;
    private final ByteString[] keys = new ByteString[KEYS];

    /** The mod revision of each key; 0 if the key does not exist. */
    private final long[] revisions = new long[KEYS];

    /** The lease of each key; 0 for none. */
    private final long[] leases = new long[KEYS];

    /** The stream ID of each client's watch. */
    private final int[] watchStreamIds = new int[CLIENTS];

    private final List<PendingCall> pendingCalls = new ArrayList<>();
    private long revision = 1;
    private long compactedRevision;
    private long lease;
    private int nextKey;
    private int rounds;
    private long writtenBytes;

    ScratchLoad(List<ScratchClient> clients, RandomGenerator random) {
        this.clients = clients;
        this.random = random;
        for (int key = 0; key < KEYS; key++) {
            // The name has seven digits, and its last digit chooses one of ten namespaces.
            String name = Integer.toString(1_000_000 + key);
            keys[key] =
                    ByteString.copyFromUtf8(
                            String.join(
                                    "", "/registry/pods/space-", name.substring(6), "/pod-", name));
        }
    }

    private static ByteString value(int bytes) {
        return ByteString.copyFrom(new byte[bytes]);
    }

    /** An upper bound for the bytes that the calls have added to a member's log. */
    long writtenBytes() {
        return writtenBytes;
    }

    /** The newest revision in a response. */
    long revision() {
        return revision;
    }

    /** Makes a few calls, and waits for their responses. */
    void runRound() throws IOException, InterruptedException {
        if (rounds == 0) {
            for (int client = 0; client < CLIENTS; client++) {
                watchStreamIds[client] = watch(clients.get(client), client, /* startRevision= */ 0);
            }
        }
        if (rounds % 32 == 0) {
            rareCall(rounds / 32);
        }
        rounds++;
        // Most rounds make one call, some make a few, and one in a hundred is a burst.
        int chance = random.nextInt(100);
        int calls = chance < 60 ? 1 : chance < 90 ? 2 + chance % 3 : chance < 99 ? 10 : BURST_MAX;
        boolean onlyWrites = random.nextBoolean();
        boolean spreadsOverClients = random.nextBoolean();
        // A flood is a burst of large writes. It exceeds what the server reads at a time, and what
        // the server's buffers hold.
        boolean isFlood = calls == BURST_MAX && onlyWrites;
        ScratchClient client = anyClient();
        for (int call = 0; call < calls; call++) {
            if (onlyWrites || random.nextInt(3) == 0) {
                write(client, isFlood ? POD_VALUE : anyValue());
            } else {
                read(client);
            }
            client = spreadsOverClients ? anyClient() : client;
        }
        awaitResponses();
    }

    private ScratchClient anyClient() {
        return clients.get(random.nextInt(CLIENTS));
    }

    private void awaitResponses() throws IOException, InterruptedException {
        clients.forEach(ScratchClient::flush);
        for (PendingCall call : pendingCalls) {
            long seen = call.response().await();
            revision = Math.max(revision, seen);
            if (call.key() >= 0) {
                revisions[call.key()] = call.deletes() ? 0 : seen;
            }
        }
        pendingCalls.clear();
    }

    private ByteString anyValue() {
        int chance = random.nextInt(100);
        return VALUES.get(chance < 55 ? 0 : chance < 85 ? 1 : chance < 99 ? 2 : 3);
    }

    private void write(ScratchClient client, ByteString value) throws IOException {
        // The steps are so small that no burst writes the same key twice.
        nextKey = (nextKey + 1 + random.nextInt(KEYS / BURST_MAX - 1)) % KEYS;
        int key = nextKey;
        writtenBytes += value.size() + ENTRY_OVERHEAD_BYTES;
        // Kinds 24 to 31 are plain puts. The others are transactions that compare the mod revision:
        // 0 deletes, 1 fails its comparison, 2 puts with the lease, and the rest put without one.
        int kind = random.nextInt(32);
        PutRequest.Builder put = PutRequest.newBuilder().setKey(keys[key]).setValue(value);
        RequestOp.Builder change = RequestOp.newBuilder();
        boolean deletes = kind == 0;
        boolean isStale = kind == 1;
        if (!isStale) {
            leases[key] = kind == 2 ? lease : 0;
            put.setLease(leases[key]);
        }
        if (kind >= 24) {
            pendingCalls.add(
                    new PendingCall(
                            call(client, KVGrpc.getPutMethod(), put.build()),
                            key,
                            /* deletes= */ false));
            return;
        }
        if (deletes) {
            change.setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(keys[key]));
        } else {
            change.setRequestPut(put);
        }
        TxnRequest.Builder txn =
                TxnRequest.newBuilder()
                        .addCompare(
                                Compare.newBuilder()
                                        .setKey(keys[key])
                                        .setTarget(Compare.CompareTarget.MOD)
                                        .setModRevision(isStale ? 1 : revisions[key]))
                        .addSuccess(change);
        if (revisions[key] != 0 || random.nextBoolean()) {
            txn.addFailure(
                    RequestOp.newBuilder()
                            .setRequestRange(RangeRequest.newBuilder().setKey(keys[key])));
        }
        Response response = call(client, KVGrpc.getTxnMethod(), txn.build());
        pendingCalls.add(new PendingCall(response, isStale ? -1 : key, deletes));
    }

    private void read(ScratchClient client) throws IOException {
        RangeRequest.Builder range = RangeRequest.newBuilder().setKey(keys[random.nextInt(KEYS)]);
        int kind = random.nextInt(128);
        if (kind == 0) {
            range.setKey(PREFIX).setRangeEnd(END).setLimit(PAGE_KEYS);
        } else if (kind < 4) {
            range.setRangeEnd(END).setCountOnly(true);
        } else if (kind < 32) {
            // The later pages of a list name the revision of the first.
            range.setRangeEnd(END).setLimit(kind).setRevision(kind % 2 == 0 ? 0 : revision);
        } else if (kind < 40) {
            range.setSerializable(true);
        }
        expect(call(client, KVGrpc.getRangeMethod(), range.build()));
    }

    /**
     * Makes one of four rare calls, chosen by {@code number}: a new lease, a new watch, a progress
     * request or a compaction.
     */
    private void rareCall(int number) throws IOException, InterruptedException {
        ScratchClient client = anyClient();
        switch (number % 4) {
            case 0 -> replaceLease(client);
            case 1 -> {
                // Replace the watch by one that has to catch up, as after a list.
                long start = Math.max(compactedRevision + 1, revision - KEPT_REVISIONS / 4);
                int index = clients.indexOf(client);
                client.cancel(watchStreamIds[index]);
                watchStreamIds[index] = watch(client, index, start);
            }
            case 2 -> {
                WatchRequest progress =
                        WatchRequest.newBuilder()
                                .setProgressRequest(WatchProgressRequest.getDefaultInstance())
                                .build();
                client.send(watchStreamIds[clients.indexOf(client)], progress, /* isLast= */ false);
            }
            default -> {
                if (revision - KEPT_REVISIONS > compactedRevision) {
                    compactedRevision = revision - KEPT_REVISIONS;
                    MessageLite compaction =
                            CompactionRequest.newBuilder().setRevision(compactedRevision).build();
                    expect(call(client, KVGrpc.getCompactMethod(), compaction));
                }
            }
        }
        awaitResponses();
    }

    private void replaceLease(ScratchClient client) throws IOException, InterruptedException {
        if (lease != 0) {
            MessageLite revoke = LeaseRevokeRequest.newBuilder().setID(lease).build();
            expect(call(client, LeaseGrpc.getLeaseRevokeMethod(), revoke));
            // The revocation deletes the lease's keys.
            for (int key = 0; key < KEYS; key++) {
                revisions[key] = leases[key] == lease ? 0 : revisions[key];
            }
        }
        lease = random.nextLong(1, Long.MAX_VALUE);
        MessageLite grant =
                LeaseGrantRequest.newBuilder().setID(lease).setTTL(LEASE_SECONDS).build();
        expect(call(client, LeaseGrpc.getLeaseGrantMethod(), grant));
        awaitResponses();
        MessageLite renewal = LeaseKeepAliveRequest.newBuilder().setID(lease).build();
        expect(call(client, LeaseGrpc.getLeaseKeepAliveMethod(), renewal));
    }

    /**
     * Opens a watch, and returns its stream ID. The last client watches only some of the keys, and
     * without their previous values.
     */
    private int watch(ScratchClient client, int clientIndex, long startRevision)
            throws IOException {
        boolean isNarrow = clientIndex == CLIENTS - 1;
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder()
                        .setKey(isNarrow ? keys[7] : PREFIX)
                        .setRangeEnd(END)
                        .setStartRevision(startRevision)
                        .setPrevKv(!isNarrow);
        Response created = client.open(WatchGrpc.getWatchMethod(), /* hasDeadline= */ false);
        client.send(
                created.stream(),
                WatchRequest.newBuilder().setCreateRequest(create).build(),
                /* isLast= */ false);
        expect(created);
        return created.stream();
    }

    private Response call(ScratchClient client, MethodDescriptor<?, ?> method, MessageLite request)
            throws IOException {
        return client.call(method, request, /* hasDeadline= */ random.nextBoolean());
    }

    /** Makes {@link #awaitResponses} wait for this response, without recording a key's revision. */
    private void expect(Response response) {
        pendingCalls.add(new PendingCall(response, /* key= */ -1, /* deletes= */ false));
    }
}
