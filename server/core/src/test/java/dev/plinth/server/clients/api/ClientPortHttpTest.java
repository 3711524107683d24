package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.clients.call.WarmUpStatus;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.testing.FakeMember;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;

/** HTTP requests to the client port: paths, the JSON gateway, and its errors. */
final class ClientPortHttpTest extends OpenClientPort {
    /** Some C programs send the NUL at the end of their text, too. */
    @Test
    void bytesAfterTheRequestDoNotMatter() throws Exception {
        for (String body : List.of("{}\0", "{}}", "{} {")) {
            assertThat(send("POST", "/v3/cluster/member/list", body).statusCode())
                    .as(body)
                    .isEqualTo(200);
        }
    }

    @Test
    void requestMayNameTheHost() throws IOException {
        try (Socket client = new Socket(InetAddress.getLoopbackAddress(), listener.port())) {
            client.getOutputStream()
                    .write(
                            "GET http://localhost/version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
                                    .getBytes(StandardCharsets.US_ASCII));
            assertThat(client.getInputStream().readAllBytes())
                    .asString(StandardCharsets.US_ASCII)
                    .startsWith("HTTP/1.1 200 OK");
        }
    }

    @Test
    void pathsOutsideTheApiFollowTheirRoutes() throws Exception {
        List<String> wrong = new ArrayList<>();
        for (String expected :
                List.of(
                        "GET /version 200",
                        "POST /version 405",
                        "GET /version/ 404",
                        "GET /metrics 200",
                        "POST /metrics 200",
                        "GET /health/ 404",
                        "POST /health 405",
                        "GET /livez/disk_stall 200",
                        "POST /livez/disk_stall 405",
                        "GET /livez/linearizable_read 404",
                        "GET /livezz 404",
                        "GET /readyz/non_learner 200",
                        "GET /readyz/disk_stall 404",
                        "GET /debug/vars 200",
                        "GET /debug/pprof 200",
                        "GET /debug/pprof/ 200",
                        "GET /debug/pprof/heap 404",
                        "GET /debug/threads 200",
                        "GET /debug/heap 200",
                        "GET /debug/heap/ 404",
                        "GET /debug/flight-recorder/start 405",
                        "POST /debug/flight-recorder/stop 409",
                        "GET /debug/flight-recorder/download 404",
                        "POST /debug/flight-recorder/download 405",
                        "GET /debug/flight-recorder 404",
                        "GET /console 200",
                        "GET /console/ 200",
                        "GET /console/keys.js 200",
                        "GET /console/keys 404",
                        "POST /console 404",
                        "GET / 404")) {
            String[] words = expected.split(" ", 3);
            int status = send(words[0], words[1], "").statusCode();
            if (status != Integer.parseInt(words[2])) {
                wrong.add(expected + ": " + status);
            }
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void versionMatchesTheMembersAnnouncement() throws Exception {
        HttpResponse<String> version = send("GET", "/version", "");
        assertThat(version.statusCode()).isEqualTo(200);
        assertThat(version.body())
                .startsWith(
                        "{\"etcdserver\":\"3.7.1\",\"etcdcluster\":\"3.7.0\",\"storage\":\"3.7.0\",\"plinth\":\"");
    }

    @Test
    void idleMainStoreReportsADiskThatHangsForItsKeyspaces() throws Exception {
        around.context.state().otherStores().setLogs(() -> "the disk hangs");
        assertThat(send("GET", "/livez/disk_stall", "").body()).contains("the disk hangs");
        assertThat(send("GET", "/readyz", "").statusCode()).isEqualTo(503);
        assertThat(send("GET", "/livez", "").statusCode()).isEqualTo(200);
        // This is kubeadm's older liveness probe.
        assertThat(send("GET", "/health?exclude=NOSPACE&serializable=true", "").statusCode())
                .isEqualTo(200);
    }

    @Test
    void livenessReportsAStalledDisk() throws Exception {
        assertThat(send("GET", "/livez/disk_stall", "").statusCode()).isEqualTo(200);
        diskComplaint = "the log's sync on /wal has been running for 8s";
        HttpResponse<String> stalled = send("GET", "/livez/disk_stall", "");
        assertThat(stalled.statusCode()).isEqualTo(503);
        assertThat(stalled.body()).contains("[-]disk_stall failed: " + diskComplaint);
        // Liveness still succeeds, because a restart does not repair a disk.
        assertThat(send("GET", "/livez?verbose", "").body())
                .isEqualTo("[+]serializable_read ok\nok\n");
        // Clients should use another member, as with etcd.
        assertThat(send("GET", "/readyz/linearizable_read", "").body())
                .isEqualTo("[-]linearizable_read failed: etcdserver: request timed out\n\n");
    }

    @Test
    void memberWithAStalledDiskIsReadyUntilItSendsCallsAway() throws Exception {
        diskComplaint = "the log's sync on /wal has been running for 8s";
        member.disk = new DiskStatus(8, 0, 1, 2, /* isHidden= */ true, false, false);
        for (String path : List.of("/readyz", "/health", "/livez")) {
            assertThat(send("GET", path, "").statusCode()).as(path).isEqualTo(200);
        }
        assertThat(status().getErrorsList()).isEmpty();
        assertThat(send("GET", "/readyz?disk_stall", "").body()).contains("[-]disk_stall failed");

        // A member can reach its bound before a sync has run for the request timeout.
        diskComplaint = null;
        member.disk = new DiskStatus(2, 0, 2, 2, false, /* isBlocked= */ true, false);
        for (String path : List.of("/readyz", "/health")) {
            assertThat(send("GET", path, "").statusCode()).as(path).isEqualTo(503);
        }
        for (String path : List.of("/livez", "/health?exclude=NOSPACE&serializable=true")) {
            assertThat(send("GET", path, "").statusCode()).as(path).isEqualTo(200);
        }
        assertThat(status().getErrorsList()).singleElement().asString().contains("disk stalls");
    }

    @Test
    void joiningMemberIsNotReadyBeforeItKnowsThatItVotes() throws Exception {
        member.members = List.of(FakeMember.member(2, false));
        assertThat(send("GET", "/readyz", "").body()).contains("[-]non_learner failed");
    }

    @Test
    void onlyTheProbesThatAskForItFailDuringTheWarmUp() throws Exception {
        member.cold = true;
        assertThat(send("GET", "/readyz/warm", "").body()).contains("[-]warm failed");
        assertThat(send("GET", "/readyz?prefer_warm", "").statusCode()).isEqualTo(200);
        member.hasWarmVoter = true;
        assertThat(send("GET", "/readyz?prefer_warm", "").body()).contains("[-]prefer_warm failed");
        for (String path : List.of("/readyz", "/livez", "/livez?prefer_warm", "/health")) {
            assertThat(send("GET", path, "").statusCode()).as(path).isEqualTo(200);
        }
        assertThat(WarmUpStatus.isWarmingUp(status())).isTrue();
        member.cold = false;
        assertThat(send("GET", "/readyz/warm", "").statusCode()).isEqualTo(200);
        assertThat(send("GET", "/readyz?prefer_warm", "").statusCode()).isEqualTo(200);
        assertThat(WarmUpStatus.isWarmingUp(status())).isFalse();
    }

    private StatusResponse status() {
        return MaintenanceGrpc.newBlockingStub(channel).status(StatusRequest.getDefaultInstance());
    }

    @Test
    void uncleanPathsAreRedirected() throws Exception {
        HttpResponse<String> call = send("POST", "//v3/./kv//range?a=%20b", "{}");
        assertThat(call.statusCode()).isEqualTo(307);
        assertThat(call.headers().firstValue("Location")).hasValue("/v3/kv/range?a=%20b");
        HttpResponse<String> health = send("GET", "/%5Cx//", "");
        assertThat(health.headers().firstValue("Location")).hasValue("/%5Cx/");
        assertThat(health.body()).isEqualTo("<a href=\"/%5Cx/\">Temporary Redirect</a>.\n\n");
    }

    @Test
    void base64MayHaveLineBreaks() throws Exception {
        String put = "{\"key\":\"Zm\\n9v\\r\\n\",\"value\":\"%s\"}";
        assertThat(send("POST", "/v3/kv/range", "{\"key\":\"Zm\\n9v\\r\\n\"}").statusCode())
                .isEqualTo(200);
        // Go counts line breaks when it checks the padding.
        assertThat(send("POST", "/v3/kv/put", put.formatted("Zg=\\n=")).statusCode())
                .isEqualTo(400);
        assertThat(send("POST", "/v3/kv/put", put.formatted("Zg\\t")).statusCode()).isEqualTo(400);
    }

    @Test
    void http10GetsNoChunkedResponses() throws Exception {
        String watch = "{\"create_request\":{\"key\":\"Zm9v\"}}";
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), listener.port())) {
            String request =
                    ("POST /v3/watch HTTP/1.0\r\nHost: h\r\nConnection: keep-alive\r\n"
                                    + "Content-Length: %d\r\n\r\n%s")
                            .formatted(watch.length(), watch);
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            BufferedReader in =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            assertThat(in.readLine()).isEqualTo("HTTP/1.0 200 OK");
            List<String> headers = new ArrayList<>();
            for (String line = in.readLine(); !line.isEmpty(); line = in.readLine()) {
                headers.add(line.toLowerCase(Locale.ROOT));
            }
            assertThat(headers)
                    .doesNotContain("connection: keep-alive")
                    .noneMatch(line -> line.startsWith("transfer-encoding"));
            assertThat(in.readLine()).startsWith("{\"result\":");
        }
    }

    @Test
    void metricsIgnoreTheAcceptHeader() throws Exception {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(uri("/metrics"))
                        .header("Accept", "application/openmetrics-text;version=1.0.0");
        assertThat(
                        http.send(request.build(), HttpResponse.BodyHandlers.ofString())
                                .headers()
                                .firstValue("Content-Type"))
                .hasValue("text/plain; version=0.0.4; charset=utf-8; escaping=underscores");
        assertThat(send("GET", "/metrics?format=openmetrics", "").body()).endsWith("# EOF\n");
    }

    @Test
    void httpErrorsMatchEtcdsGateway() throws Exception {
        HttpResponse<String> get = send("GET", "/v3/kv/range", "");
        assertThat(get.statusCode()).isEqualTo(501);
        assertThat(get.body()).isEqualTo("{\"code\":12,\"message\":\"Method Not Allowed\"}");
        HttpResponse<String> unknown = send("POST", "/v3/nothing", "{}");
        assertThat(unknown.statusCode()).isEqualTo(404);
        assertThat(unknown.body()).isEqualTo("{\"code\":5,\"message\":\"Not Found\"}");
        HttpResponse<String> root = send("GET", "/", "");
        assertThat(root.statusCode()).isEqualTo(404);
        assertThat(root.body()).isEqualTo("404 page not found\n");
        HttpResponse<String> malformed = send("POST", "/v3/kv/range", "{bad");
        assertThat(malformed.statusCode()).isEqualTo(400);
        assertThat(malformed.body())
                .isEqualTo(
                        "{\"code\":3,\"message\":\"invalid character 'b' looking for beginning of object key"
                                + " string\"}");
        HttpResponse<String> options = send("OPTIONS", "/anything", "");
        assertThat(options.statusCode()).isEqualTo(200);
        assertThat(options.headers().firstValue("Access-Control-Allow-Origin")).hasValue("*");
    }

    @Test
    void unknownMethodsAreUnimplemented() throws Exception {
        HttpResponse<String> notBound = send("POST", "/v3/plinth/du", "{}");
        assertThat(notBound.statusCode()).isEqualTo(501);
    }
}
