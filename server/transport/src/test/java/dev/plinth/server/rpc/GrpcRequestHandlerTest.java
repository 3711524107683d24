package dev.plinth.server.rpc;

import static dev.plinth.server.rpc.Methods.headers;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.netty.util.AsciiString;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The headers of requests and responses. */
final class GrpcRequestHandlerTest extends OpenCalls {
    @ParameterizedTest
    @CsvSource(
            textBlock =
                    """
                    content-type,  text/html,            415, 13, invalid gRPC request content-type "text/html"
                    content-type,  application/grpc-web, 415, 13, invalid gRPC request content-type "application/grpc-web"
                    :method,       GET,                  405, 13, method "GET" is not POST
                    :path,         /Loop/Other,          200, 12, unknown method Other for service Loop
                    :path,         /Other/UNARY,         200, 12, unknown service Other
                    :path,         /Loop,                200, 12, malformed method name: "/Loop"
                    grpc-encoding, zstd,                 200, 12, grpc: Decompressor is not installed for grpc-encoding "zstd"
                    grpc-timeout,  S,                    400, 13, malformed grpc-timeout
                    grpc-timeout,  -1S,                  400, 13, malformed grpc-timeout
                    grpc-timeout,  1s,                   400, 13, malformed grpc-timeout
                    grpc-timeout,  1234567890S,          400, 13, malformed grpc-timeout
                    a-bin,         !,                    400, 13, malformed binary metadata in a-bin
                    """)
    void wrongRequestIsRefusedWithItsReason(
            String name, String value, int httpStatus, int code, String text) {
        client.headers(1, headers(UNARY).set(name, value), false);
        assertThat(client.data(1, Methods.framed("a"), true).exchange())
                .containsExactly(
                        trailersOnly(Status.fromCodeValue(code).getCode(), text)
                                .replace(":status=200", ":status=" + httpStatus));
        assertThat(calls).isEmpty();
    }

    /** curl loses the status, or hangs, if the response comes while it is still sending. */
    @Test
    void bodyOfKnownLengthIsReadBeforeTheRefusal() {
        client.headers(
                1,
                headers(UNARY).set("content-type", "application/json").set("content-length", "6"),
                false);
        assertThat(client.exchange()).isEmpty();
        assertThat(client.data(1, Methods.framed("a"), true).exchange())
                .singleElement()
                .asString()
                .contains(":status=415");
    }

    @ParameterizedTest
    @ValueSource(strings = {"application/grpc+proto", "application/grpc;a=b", "Application/GRPC"})
    void variantsOfTheContentTypeAreServed(String type) {
        client.headers(1, headers(UNARY).set("content-type", type), false).exchange();
        assertThat(calls).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({
        "7n, PT0.000000007S",
        "7u, PT0.000007S",
        "7m, PT0.007S",
        "99999999S, PT99999999S",
        "7M, PT7M",
        "7H, PT7H"
    })
    void timeoutIsReadInEachUnit(String text, Duration expected) {
        assertThat(CallHeaders.timeoutNanos(AsciiString.of(text))).isEqualTo(expected.toNanos());
    }

    @Test
    void callsShareTheirHeadersOnlyIfAllAreTheSame() {
        client.headers(1, headers(UNARY).add("token", "a").add("grpc-timeout", "1H"), false)
                .headers(3, headers(STREAM).add("token", "a").add("grpc-timeout", "2H"), false)
                .headers(5, headers(UNARY).add("token", "b"), false)
                .headers(7, headers(UNARY), false)
                .headers(9, headers(UNARY).add("token", "b").add("token", "c"), false)
                .exchange();
        assertThat(calls.get(1).server.headers()).isSameAs(calls.get(0).server.headers());
        assertThat(calls.stream().map(call -> String.valueOf(call.server.headers().get("token"))))
                .containsExactly("a", "a", "b", "null", "c");
    }

    @Test
    void binaryHeaderHasFewValues() {
        String commas = ",".repeat(CallHeaders.JOINED_VALUES_MAX);
        assertThat(client.headers(1, headers(UNARY).add("a-bin", commas), true).exchange())
                .singleElement()
                .asString()
                .contains("malformed binary metadata");
        client.headers(3, headers(UNARY).add("a-bin", commas.substring(1)), true).exchange();
        assertThat(calls).hasSize(1);
    }

    @Test
    void textOfAStatusIsEscaped() {
        start(UNARY).close(Status.NOT_FOUND.withDescription("100% grün\r\n~\u007f"));
        assertThat(client.exchange())
                .startsWith(trailersOnly(Status.Code.NOT_FOUND, "100%25 gr%C3%BCn%0D%0A~%7F"));
    }

    @Test
    void textOfAStatusIsCutAtItsLimit() {
        String longest = "x".repeat(4096);
        start(UNARY).close(Status.NOT_FOUND.withDescription(longest));
        assertThat(client.exchange().toString()).contains(longest).doesNotContain("cut from");

        client.headers(3, headers(UNARY), true).exchange();
        calls.getLast().close(Status.NOT_FOUND.withDescription(longest + "y"));
        assertThat(client.exchange().toString()).contains(longest + "... (cut from 4097");
    }
}
