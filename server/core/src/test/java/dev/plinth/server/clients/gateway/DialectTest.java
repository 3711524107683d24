package dev.plinth.server.clients.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.clients.json.JsonSyntaxException;
import io.grpc.Status;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * etcd's own releases of 3.5 use grpc-gateway 1.16. Debian's build uses a later one, so these
 * expectations come from that library's source.
 */
class DialectTest {
    private static final JsonDialect OLD = new JsonDialect(() -> true);

    private static Message parse(JsonDialect dialect, String document) throws Exception {
        return TxnRequest.parseFrom(
                dialect.encode(
                        JsonMapping.utf8(document.replace('\'', '"')),
                        TxnRequest.getDescriptor(),
                        Integer.MAX_VALUE));
    }

    private static String text(byte[] json) {
        return new String(json, UTF_8).replace('"', '\'');
    }

    @Test
    void errorOf35HasItsTextTwice() {
        Status status = Status.NOT_FOUND.withDescription("gone");

        assertThat(text(OLD.error(status))).isEqualTo("{'error':'gone','code':5,'message':'gone'}");
        assertThat(text(JsonDialect.CURRENT.error(status)))
                .isEqualTo("{'code':5,'message':'gone'}");
    }

    @Test
    void errorInAStreamOf35HasBothCodes() {
        Status status = Status.CANCELLED.withDescription("gone");

        assertThat(text(OLD.streamError(status)))
                .isEqualTo(
                        "{'error':{'grpc_code':1,'http_code':408,'http_status':'Request Timeout','code':1,'message':'gone'}}\n");
        assertThat(text(JsonDialect.CURRENT.streamError(status)))
                .isEqualTo("{'error':{'code':1,'message':'gone'}}\n");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            textBlock =
                    """
                    null | {}
                    {'compare':[null]} | {'compare':[{}]}
                    {'compare':[{'key':'Yg==','key':'YQ=='}]} | {'compare':[{'key':'YQ=='}]}
                    {'compare':[{'rangeEnd':'YQ==','range_end':'Yg=='}]} | {'compare':[{'range_end':'YQ=='}]}
                    {'compare':[{'mod_revision':2,'version':1}]} | {'compare':[{'mod_revision':2}]}
                    {'compare':[{'key':[97,255]}]} | {'compare':[{'key':'Yf8='}]}
                    {'compare':[{'key':[97]}]} | {'compare':[{'key':'YQ=='}]}
                    {'success':[{'request_put':{'key':[]},'request_range':{}}]} | {'success':[{'request_put':{}}]}
                    """)
    void requestThatOnly35TakesMeansWhatItDoesThere(String old, String usual) throws Exception {
        assertThat(parse(OLD, old)).isEqualTo(parse(JsonDialect.CURRENT, usual));
        assertThatThrownBy(() -> parse(JsonDialect.CURRENT, old))
                .isInstanceOf(JsonSyntaxException.class);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "[]",
                "{'compare':{}}",
                "{'compare':[7]}",
                "{'compare':[{'key':[256]}]}",
                "{'compare':[{'key':[-1]}]}",
                "{'compare':[{'key':['1']}]}",
                "{'compare':[{'key':1234}]}"
            })
    void requestThat35RefusesIsRefused(String document) {
        assertThatThrownBy(() -> parse(OLD, document)).isInstanceOf(JsonSyntaxException.class);
    }
}
