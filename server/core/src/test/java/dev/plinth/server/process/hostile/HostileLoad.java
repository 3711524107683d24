package dev.plinth.server.process.hostile;

import static dev.plinth.server.harness.RawConnection.CONTINUATION;
import static dev.plinth.server.harness.RawConnection.DATA;
import static dev.plinth.server.harness.RawConnection.END_HEADERS;
import static dev.plinth.server.harness.RawConnection.END_STREAM;
import static dev.plinth.server.harness.RawConnection.HEADERS;
import static dev.plinth.server.harness.RawConnection.PING;
import static dev.plinth.server.harness.RawConnection.RST_STREAM;
import static dev.plinth.server.harness.RawConnection.SETTINGS;
import static dev.plinth.server.harness.RawConnection.WINDOW_UPDATE;
import static dev.plinth.server.harness.RawConnection.ascii;
import static dev.plinth.server.harness.RawConnection.block;
import static dev.plinth.server.harness.RawConnection.bytes;
import static dev.plinth.server.harness.RawConnection.frame;
import static dev.plinth.server.harness.RawConnection.opening;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3electionpb.LeaderKey;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.api.v3electionpb.ProclaimRequest;
import dev.plinth.server.harness.RawConnection;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Loads from clients that never read, never stop sending, or stop in the middle of a request. */
enum HostileLoad {
    WATCHES_ON_ONE_STREAM(clients ->
            clients.sendUnread(
                    WatchGrpc.getWatchMethod(),
                    WatchRequest.newBuilder()
                            .setCreateRequest(
                                    WatchCreateRequest.newBuilder().setKey(LoadedKeys.SMALL))
                            .build(),
                    Sizes.REQUESTS)),
    WATCHES_IN_ONE_POST(clients ->
            requests(
                    clients,
                    clients.connect(),
                    chunked("/v3/watch"),
                    chunk("{\"create_request\":{\"key\":\"aw==\"}}\n"),
                    Sizes.REQUESTS)),
    RENEWALS_ON_ONE_STREAM(clients ->
            clients.sendUnread(
                    LeaseGrpc.getLeaseKeepAliveMethod(),
                    LeaseKeepAliveRequest.newBuilder().setID(1).build(),
                    Sizes.REQUESTS)),
    RENEWALS_IN_ONE_POST(clients ->
            requests(
                    clients,
                    clients.connect(),
                    chunked("/v3/lease/keepalive"),
                    chunk("{\"ID\":\"1\"}\n"),
                    Sizes.REQUESTS)),
    ELECTION_OBSERVERS(HostileLoad::observeElection),
    SNAPSHOTS(clients ->
            clients.askUnread(
                    clients.channel(),
                    MaintenanceGrpc.getSnapshotMethod(),
                    SnapshotRequest.getDefaultInstance(),
                    200)),
    SNAPSHOTS_OVER_HTTP(clients ->
            clients.many(
                    200,
                    connection ->
                            clients.send(connection, post("/v3/maintenance/snapshot", "{}")))),
    LISTS_OVER_HTTP(clients ->
            clients.many(
                    200,
                    connection ->
                            clients.send(connection, post("/v3/kv/range", LoadedKeys.JSON_ALL)))),
    PIPELINED_REQUESTS(clients ->
            requests(clients, clients.connect(), new byte[0], get("/metrics"), Sizes.REQUESTS)),
    PIPELINED_READS(clients ->
            requests(
                    clients,
                    clients.connect(),
                    new byte[0],
                    post("/v3/kv/range", LoadedKeys.JSON_LARGE),
                    Sizes.REQUESTS)),
    WEB_SOCKET_PINGS(clients ->
            requests(
                    clients,
                    clients.connect(),
                    webSocket(),
                    bytes(new byte[] {(byte) 0x89, (byte) (0x80 | 100)}, new byte[104]),
                    Sizes.REQUESTS)),
    READS_WITHOUT_A_WINDOW(
            clients -> askWithoutWindow(clients, "/etcdserverpb.KV/Range", LoadedKeys.LARGE_ONE)),
    LISTS_WITHOUT_A_WINDOW(
            clients -> askWithoutWindow(clients, "/etcdserverpb.KV/Range", LoadedKeys.ALL)),
    SNAPSHOTS_WITHOUT_A_WINDOW(clients ->
            askWithoutWindow(
                    clients,
                    "/etcdserverpb.Maintenance/Snapshot",
                    SnapshotRequest.getDefaultInstance())),
    STREAMS_THAT_SAY_NOTHING(clients -> {
        RawConnection connection = discarding(clients);
        boolean isOpen = connection.send(opening());
        for (int i = 0; isOpen && i < Sizes.STREAMS; i++) {
            isOpen = clients.send(connection, headers("/etcdserverpb.KV/Range", 0, 2 * i + 1));
        }
    }),
    STREAMS_THAT_ARE_RESET(clients ->
            resetStreams(clients, stream -> frame(RST_STREAM, 0, stream, new byte[] {0, 0, 0, 8}))),
    STREAMS_THAT_THE_MEMBER_RESETS(clients ->
            resetStreams(clients, stream -> frame(WINDOW_UPDATE, 0, stream, new byte[4]))),
    PINGS(clients -> clients.repeat(opening(), thousand(frame(PING, 0, 0, new byte[8])))),
    SETTINGS_WITHOUT_END(
            clients -> clients.repeat(opening(), thousand(frame(SETTINGS, 0, 0, new byte[0])))),
    HEADERS_WITHOUT_END(clients ->
            clients.repeat(
                    bytes(opening(), frame(HEADERS, 0, 1, block(call("/etcdserverpb.KV/Range")))),
                    frame(CONTINUATION, 0, 1, new byte[16_000]))),
    MESSAGES_WITHOUT_END(clients ->
            clients.many(
                    100,
                    connection -> {
                        boolean isOpen =
                                connection.send(opening(), headers("/etcdserverpb.KV/Put", 0, 1));
                        // Announces a message of two megabytes and sends as much as the initial
                        // window allows.
                        isOpen &= connection.send(frame(DATA, 0, 1, new byte[] {0, 0, 31, 0, 0}));
                        for (int sent = 0; isOpen && sent < 60_000; sent += 15_000) {
                            isOpen = clients.send(connection, frame(DATA, 0, 1, new byte[15_000]));
                        }
                    })),
    BODIES_WITHOUT_END(clients ->
            clients.many(
                    200,
                    connection ->
                            clients.send(
                                    connection,
                                    head("POST /v3/kv/put", "Content-Length: 2000000"),
                                    new byte[1_999_999]))),
    BYTE_BY_BYTE(clients -> {
        RawConnection[] slow = new RawConnection[500];
        for (int i = 0; i < slow.length; i++) {
            slow[i] = clients.connect();
        }
        for (byte one : post("/v3/kv/range", LoadedKeys.JSON_LARGE)) {
            for (RawConnection connection : slow) {
                clients.send(connection, new byte[] {one});
            }
        }
    }),
    NESTED_TRANSACTIONS(HostileLoad::sendNestedTransactions),
    PEER_PORT_PIPELINED(clients -> {
        while (!clients.isOver()) {
            requests(
                    clients,
                    clients.connectToPeerPort(),
                    new byte[0],
                    get("/version"),
                    Sizes.REQUESTS);
        }
    }),
    PEER_PORT_HALF_REQUESTS(clients -> {
        for (int i = 0; i < 2000 && !clients.isOver(); i++) {
            RawConnection connection = clients.connectToPeerPort();
            clients.send(
                    connection,
                    ascii("POST /raft HTTP/1.1\r\nHost: localhost\r\nContent-Length: 60000000\r\n"),
                    ascii(i % 2 == 0 ? "X: " : "\r\n"),
                    new byte[i % 2 == 0 ? 0 : 10_000]);
        }
    });

    /** Upper limits. Usually a load ends earlier, when the normal client has finished. */
    private static final class Sizes {
        static final int REQUESTS = 950_000;
        static final int STREAMS = 1_000_000;
    }

    private interface Clients {
        void act(HostileClients clients);
    }

    @SuppressWarnings("ImmutableEnumChecker") // The lambdas have no state.
    private final Clients load;

    HostileLoad(Clients load) {
        this.load = load;
    }

    /** Starts the load, which runs until the clients are closed. */
    void start(HostileClients clients) {
        clients.start(() -> load.act(clients));
    }

    private static void requests(
            HostileClients clients,
            RawConnection connection,
            byte[] opening,
            byte[] one,
            int count) {
        boolean isOpen = connection.send(opening);
        for (int i = 0; isOpen && i < count; i++) {
            isOpen = clients.send(connection, one);
        }
    }

    private static byte[] get(String path) {
        return head("GET " + path);
    }

    private static byte[] post(String path, String body) {
        return bytes(head("POST " + path, "Content-Length: " + body.length()), ascii(body));
    }

    private static byte[] chunked(String path) {
        return head("POST " + path, "Transfer-Encoding: chunked");
    }

    private static byte[] chunk(String text) {
        return ascii(Integer.toHexString(text.length()) + "\r\n" + text + "\r\n");
    }

    private static byte[] webSocket() {
        return head(
                "GET /v3/watch",
                "Connection: Upgrade",
                "Upgrade: websocket",
                "Sec-WebSocket-Version: 13",
                "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==");
    }

    private static byte[] head(String request, String... headers) {
        StringBuilder head = new StringBuilder(request).append(" HTTP/1.1\r\nHost: localhost\r\n");
        for (String header : headers) {
            head.append(header).append("\r\n");
        }
        return ascii(head.append("\r\n").toString());
    }

    private static byte[] thousand(byte[] one) {
        return bytes(Collections.nCopies(1000, one).toArray(byte[][]::new));
    }

    private static Map<String, String> call(String path) {
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put(":method", "POST");
        headers.put(":scheme", "http");
        headers.put(":path", path);
        headers.put(":authority", "localhost");
        headers.put("content-type", "application/grpc");
        headers.put("te", "trailers");
        return headers;
    }

    private static byte[] headers(String path, int flags, int stream) {
        return frame(HEADERS, END_HEADERS | flags, stream, block(call(path)));
    }

    private static byte[] message(MessageLite request) {
        byte[] encoded = request.toByteArray();
        return bytes(ByteBuffer.allocate(5).put((byte) 0).putInt(encoded.length).array(), encoded);
    }

    /**
     * A connection that reads and discards everything, so that only the flow-control window blocks
     * answers.
     */
    private static RawConnection discarding(HostileClients clients) {
        RawConnection connection = clients.connect();
        clients.start(connection::discard);
        return connection;
    }

    /**
     * Makes many calls on one connection with a window of zero, so that no response can be sent.
     */
    private static void askWithoutWindow(
            HostileClients clients, String method, MessageLite request) {
        RawConnection connection = discarding(clients);
        byte[] noWindow = {0, 4, 0, 0, 0, 0};
        byte[] asked = message(request);
        boolean isOpen = connection.send(opening(), frame(SETTINGS, 0, 0, noWindow));
        for (int i = 0; isOpen && i < Sizes.STREAMS; i++) {
            int stream = 2 * i + 1;
            isOpen =
                    clients.send(
                            connection,
                            headers(method, 0, stream),
                            frame(DATA, END_STREAM, stream, asked));
        }
    }

    private interface FrameOfStream {
        byte[] of(int stream);
    }

    private static void resetStreams(HostileClients clients, FrameOfStream reset) {
        while (!clients.isOver()) {
            RawConnection connection = discarding(clients);
            boolean isOpen = connection.send(opening());
            for (int i = 0; isOpen && i < Sizes.STREAMS; i++) {
                int stream = 2 * i + 1;
                isOpen =
                        clients.send(
                                connection,
                                headers("/etcdserverpb.KV/Range", 0, stream),
                                reset.of(stream));
            }
        }
    }

    /** A leader that proclaims new values all the time, and observers that never read them. */
    private static void observeElection(HostileClients clients) {
        ManagedChannel channel = clients.channel();
        ByteString election = ByteString.copyFromUtf8("election");
        var leader = ElectionGrpc.newBlockingStub(clients.channel());
        try {
            LeaderKey key =
                    leader.withDeadlineAfter(30, TimeUnit.SECONDS)
                            .campaign(
                                    CampaignRequest.newBuilder()
                                            .setName(election)
                                            .setLease(1)
                                            .setValue(LoadedKeys.SMALL)
                                            .build())
                            .getLeader();
            clients.askUnread(
                    channel,
                    ElectionGrpc.getObserveMethod(),
                    LeaderRequest.newBuilder().setName(election).build(),
                    1000);
            ProclaimRequest said =
                    ProclaimRequest.newBuilder()
                            .setLeader(key)
                            .setValue(ByteString.copyFrom(new byte[10_000]))
                            .build();
            while (!clients.isOver()) {
                var _ = leader.withDeadlineAfter(30, TimeUnit.SECONDS).proclaim(said);
            }
        } catch (StatusRuntimeException e) {
            if (!clients.isOver()) {
                throw e;
            }
        }
    }

    /**
     * 200,000 puts in a transaction nested 40 levels deep. Each list of operations is within the
     * limit.
     */
    static TxnRequest nested() {
        int key = 0;
        TxnRequest nested = TxnRequest.getDefaultInstance();
        for (int level = 0; level < 40; level++) {
            TxnRequest.Builder around =
                    TxnRequest.newBuilder()
                            .addSuccess(RequestOp.newBuilder().setRequestTxn(nested));
            for (int branch = 0; branch < 40; branch++) {
                TxnRequest.Builder puts = TxnRequest.newBuilder();
                for (int i = 0; i < 125; i++) {
                    byte[] name = {(byte) (key >>> 16), (byte) (key >>> 8), (byte) key++};
                    puts.addSuccess(
                            RequestOp.newBuilder()
                                    .setRequestPut(
                                            PutRequest.newBuilder()
                                                    .setKey(ByteString.copyFrom(name))));
                }
                around.addSuccess(RequestOp.newBuilder().setRequestTxn(puts));
            }
            nested = around.build();
        }
        return nested;
    }

    private static void sendNestedTransactions(HostileClients clients) {
        TxnRequest request = nested();
        var keys = KVGrpc.newBlockingStub(clients.channel());
        while (!clients.isOver()) {
            clients.count();
            try {
                var _ = keys.withDeadlineAfter(30, TimeUnit.SECONDS).txn(request);
            } catch (StatusRuntimeException _) {
                // The server refused the request, as it should.
            }
        }
    }
}
