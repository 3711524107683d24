package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import com.sun.management.ThreadMXBean;
import dev.plinth.api.etcdserverpb.AuthUserGetRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class JsonRequestReaderTest {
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

    private static byte[] json(String document) {
        return document.replace('\'', '"').getBytes(UTF_8);
    }

    private static Message read(String document, Message prototype) throws JsonSyntaxException {
        return JsonMapping.parse(json(document), prototype);
    }

    @ParameterizedTest
    @MethodSource("requestsOfAllRoutes")
    void agreesWithTheLibrary(Message prototype) throws Exception {
        Random random = new Random(7);
        int read = 0;
        for (int i = 0; i < 30; i++) {
            Message message = JsonResponsesTest.random(prototype.newBuilderForType(), random, 0);
            String document = PRINTERS.get(i % PRINTERS.size()).print(message);
            assertThat(
                            JsonMapping.encode(
                                    document.getBytes(UTF_8),
                                    prototype.getDescriptorForType(),
                                    Integer.MAX_VALUE,
                                    () -> false))
                    .as(document)
                    .isEqualTo(message.toByteString());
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
                "{'prev_kv':true,'lease':-0.7e1,'x':-1.5E+300,'k\\u0065y':'+/8='}",
                "{ 'key' : '-_8' ,\n 'lease' : -7 , 'prevKv' : true , 'value' : null }",
                "{'key':'\\u002b\\/8\\u003d','lease':-7,'prevKv':true,'ignore_value':false}",
                "{'key':'+/\\r\\n8\\n','lease':-7,'prevKv':true}",
                "{'x':{'y':[1,'\\'}',null,{}]},'key':'+/8=','x':false,'lease':-7,'prevKv':true}"
            })
    void readsWhatClientsUsuallyWrite(String document) throws Exception {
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
                "{'x':1.}",
                "{'success':[],'success':[]}",
                "{'success':[null]}",
                "{'success':[{'requestRange':{},'requestPut':{}}]}",
                "{'compare':[{'key':'YQ==\\n'}]}",
                "{'compare':[{'key':'+_8='}]}",
                "{'compare':[{'version':1.5}]}",
                "{'compare':[{'version':1e999999999}]}",
                "{'compare':[{'version':1e-999999999}]}",
                "{'compare':[{'version':9223372036854775808}]}",
                "{'compare':[{'target':true}]}"
            })
    void refusesInvalidDocuments(String document) {
        assertThatThrownBy(() -> read(document, TxnRequest.getDefaultInstance()))
                .isInstanceOf(JsonSyntaxException.class);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "null | {}",
                "{'success':[null]} | {'success':[{}]}",
                "{'success':[{}],'failure':[{}],'success':null} | {'failure':[{}]}",
                "{'compare':[{'key':[97,98]}]} | {'compare':[{'key':'YWI='}]}",
                "{'compare':[{'key':'YQ==','key':'Yg=='}]} | {'compare':[{'key':'Yg=='}]}",
                "{'compare':[{'rangeEnd':'YQ==','range_end':'Yg=='}]} | {'compare':[{'rangeEnd':'YQ=='}]}",
                "{'compare':[{'lease':0,'version':2}]} | {'compare':[{'lease':0}]}"
            })
    void lenientRulesAcceptWhatEtcd35Accepts(String document, String usual) throws Exception {
        assertThatThrownBy(() -> read(document, TxnRequest.getDefaultInstance()))
                .isInstanceOf(JsonSyntaxException.class);
        assertThat(JsonMapping.encode(json(document), TxnRequest.getDescriptor(), 100, () -> true))
                .isEqualTo(read(usual, TxnRequest.getDefaultInstance()).toByteString());
    }

    @Test
    void escapesOfAStringAreResolved() throws Exception {
        assertThat(
                        read(
                                "{'name':'a\\t\\\\\\u00e4\\ud83d\\ude00'}",
                                AuthUserGetRequest.getDefaultInstance()))
                .isEqualTo(
                        AuthUserGetRequest.newBuilder()
                                .setName("a\t\\ä" + Character.toString(0x1F600))
                                .build());
    }

    @Test
    void depthOfTheManualHolds() throws Exception {
        assertThat(
                        read(
                                "{'x':" + "[".repeat(999) + "]".repeat(999) + "}",
                                TxnRequest.getDefaultInstance()))
                .isEqualTo(TxnRequest.getDefaultInstance());
        assertThatThrownBy(() ->
                        read(
                                "{'x':" + "[".repeat(1000) + "]".repeat(1000) + "}",
                                TxnRequest.getDefaultInstance()))
                .hasMessage("exceeded max depth");
    }

    @Test
    void responseOfTheDeepestTransactionHasAJsonForm() throws Exception {
        int levels = 333;
        TxnRequest request =
                (TxnRequest)
                        read(
                                "{'success':[{'request_txn':".repeat(levels)
                                        + "{}"
                                        + "}]}".repeat(levels),
                                TxnRequest.getDefaultInstance());
        TxnResponse response = TxnResponse.getDefaultInstance();
        for (; request.getSuccessCount() > 0; request = request.getSuccess(0).getRequestTxn()) {
            response =
                    TxnResponse.newBuilder()
                            .addResponses(ResponseOp.newBuilder().setResponseTxn(response))
                            .build();
        }

        assertThat(
                        new JsonResponses(TxnResponse.getDescriptor(), false, new JsonShape.Cache())
                                .toJson(response.toByteArray()))
                .isEqualTo(
                        json(
                                "{'responses':[{'response_txn':".repeat(levels)
                                        + "{}"
                                        + "}]}".repeat(levels)));
    }

    @Test
    void valuesTakeNoMemoryOfTheirOwn() throws Exception {
        byte[] document = json("{'limit':1.0,'x':[" + "{},1.5,'a',".repeat(100_000) + "[]]}");
        var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        var _ = read("{'limit':1.0}", RangeRequest.getDefaultInstance());

        long before = threads.getCurrentThreadAllocatedBytes();
        var _ = JsonMapping.encode(document, RangeRequest.getDescriptor(), 100, () -> false);

        assertThat(threads.getCurrentThreadAllocatedBytes() - before)
                .isLessThan(document.length / 10);
    }

    /** A negative constant takes three bytes in JSON, and ten in protobuf. */
    @Test
    void encodingHasALimit() {
        byte[] document = json("{'filters':[" + "-1,".repeat(100) + "0]}");

        assertThatThrownBy(() ->
                        JsonMapping.encode(
                                document,
                                WatchCreateRequest.getDescriptor(),
                                document.length,
                                () -> false))
                .isInstanceOfSatisfying(
                        JsonSyntaxException.class,
                        e ->
                                assertThat(e.status().getCode())
                                        .isEqualTo(Status.Code.RESOURCE_EXHAUSTED));
    }
}
