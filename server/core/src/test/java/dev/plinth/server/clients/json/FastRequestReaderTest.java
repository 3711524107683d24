package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class FastRequestReaderTest {
    private static final List<JsonFormat.Printer> PRINTERS =
            List.of(
                    JsonFormat.printer(),
                    JsonFormat.printer().preservingProtoFieldNames().printingEnumsAsInts(),
                    JsonFormat.printer()
                            .omittingInsignificantWhitespace()
                            .alwaysPrintFieldsWithNoPresence());

    private static final List<String> INSERTS =
            List.of(
                    "0 9 - + . e = _ / A \" [ ] { } , : \\n \\r \\/ \\u003d \\u0141 \\\\ ä null \"x\":[{}],"
                            .split(" "));

    static Stream<Message> requestsOfAllRoutes() {
        return GatewayRoutes.methods()
                .filter(method -> !InsightCalls.SERVICE.equals(method.getServiceName()))
                .map(MethodDescriptor::getRequestMarshaller)
                .map(marshaller -> (PrototypeMarshaller<?>) marshaller)
                .map(marshaller ->
                        (Message) Objects.requireNonNull(marshaller.getMessagePrototype()))
                .distinct();
    }

    private static @Nullable Message read(String document, Message prototype) {
        return FastRequestReader.read(document.replace('\'', '"').getBytes(UTF_8), prototype);
    }

    @ParameterizedTest
    @MethodSource("requestsOfAllRoutes")
    void agreesWithTheLibraryUnlessItGivesUp(Message prototype) throws Exception {
        Random random = new Random(7);
        int read = 0;
        for (int i = 0; i < 30; i++) {
            Message message = JsonResponsesTest.random(prototype.newBuilderForType(), random, 0);
            String document = PRINTERS.get(i % PRINTERS.size()).print(message);
            read += JsonSplitterFuzzer.compareReaders(document, prototype);
            for (int change = 0; change < 40; change++) {
                int at = random.nextInt(document.length());
                String changed =
                        document.substring(0, at)
                                + INSERTS.get(random.nextInt(INSERTS.size()))
                                + document.substring(at + random.nextInt(2));
                read += JsonSplitterFuzzer.compareReaders(changed, prototype);
            }
        }
        assertThat(read).isPositive();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'key':'+/8=','lease':'-7','prev_kv':true}",
                "{ 'key' : '-_8' ,\n 'lease' : -7 , 'prevKv' : true , 'value' : null }",
                "{'key':'\\u002b\\/8\\u003d','lease':-7,'prevKv':true,'ignore_value':false}",
                "{'key':'+/\\r\\n8\\n','lease':-7,'prevKv':true}",
                "{'x':{'y':[1,'\\'}',null,{}]},'key':'+/8=','x':false,'lease':-7,'prevKv':true}"
            })
    void readsWhatClientsUsuallyWrite(String document) {
        PutRequest expected =
                PutRequest.newBuilder()
                        .setKey(ByteString.fromHex("fbff"))
                        .setLease(-7)
                        .setPrevKv(true)
                        .build();
        assertThat(read(document, PutRequest.getDefaultInstance())).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "[]",
                "7",
                "{'x':01}",
                "{'x':1-2}",
                "{'x':184467440737095516160}",
                "{'success':[],'success':[]}",
                "{'success':[null]}",
                "{'success':[{'requestRange':{},'requestPut':{}}]}",
                "{'compare':[{'key':'YQ==\\n'}]}",
                "{'compare':[{'key':'+_8='}]}",
                "{'compare':[{'version':1e3}]}",
                "{'compare':[{'version':9223372036854775808}]}",
                "{'compare':[{'target':'NONE'}]}"
            })
    void leavesErrorsAndRareFormsToTheLibrary(String document) {
        assertThat(read(document, TxnRequest.getDefaultInstance())).isNull();
    }

    @Test
    void leavesDeepDocumentsToTheLibrary() {
        String document = "{'x':" + "[".repeat(300) + "]".repeat(300) + "}";
        assertThat(read(document, TxnRequest.getDefaultInstance())).isNull();
    }
}
