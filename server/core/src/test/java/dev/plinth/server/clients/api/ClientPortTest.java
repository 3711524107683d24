package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.server.clients.gateway.EndpointTable;
import dev.plinth.server.testing.NamedCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.stub.MetadataUtils;
import java.net.http.HttpResponse;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** gRPC calls to the client port, and what they have in common with HTTP requests. */
final class ClientPortTest extends OpenClientPort {
    @Test
    void grpcAndHttpShareThePort() throws Exception {
        MemberListResponse response =
                ClusterGrpc.newBlockingStub(channel)
                        .memberList(MemberListRequest.getDefaultInstance());
        assertThat(response.getHeader().getClusterId()).isEqualTo(2);
        assertThat(response.getHeader().getMemberId()).isEqualTo(1);
        assertThat(response.getHeader().getRaftTerm()).isEqualTo(3);
        assertThat(response.getMembers(0).getName()).isEqualTo("m");

        HttpResponse<String> json = send("POST", "/v3/cluster/member/list", "");
        assertThat(json.statusCode()).isEqualTo(200);
        assertThat(json.headers().firstValue("Content-Type")).hasValue("application/json");
        assertThat(json.body())
                .isEqualTo(
                        "{\"header\":{\"cluster_id\":\"2\",\"member_id\":\"1\",\"raft_term\":\"3\"},"
                                + "\"members\":[{\"ID\":\"1\",\"name\":\"m\",\"peerURLs\":[\"http://h:2380\"],"
                                + "\"clientURLs\":[\"http://h:2379\"]}]}");
        // Once more on the same connection.
        assertThat(send("POST", "/v3beta/cluster/member/list", "{}").body()).isEqualTo(json.body());
    }

    @Test
    void everyCallIsInTheAccessTable() {
        List<String> names =
                served.stream().map(method -> method.descriptor().getFullMethodName()).toList();
        assertThat(EndpointTable.calls())
                .extracting(EndpointTable.Call::name)
                // Extensions serve these. EndpointAccessIT tries them on a whole member.
                .filteredOn(name -> !name.startsWith("plinth."))
                .containsExactlyInAnyOrderElementsOf(names);
    }

    @Test
    void healthIsServedOnlyForTheWholeServer() {
        HealthGrpc.HealthBlockingStub health = HealthGrpc.newBlockingStub(channel);
        assertThat(health.check(HealthCheckRequest.getDefaultInstance()).getStatus())
                .isEqualTo(HealthCheckResponse.ServingStatus.SERVING);
        HealthCheckRequest other = HealthCheckRequest.newBuilder().setService("other").build();
        assertThatThrownBy(() -> health.check(other))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND));
    }

    @Test
    void errorsHaveEtcdsStatusAndText() throws Exception {
        assertThatThrownBy(() ->
                        KVGrpc.newBlockingStub(channel).range(RangeRequest.getDefaultInstance()))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> {
                            assertThat(e.getStatus().getCode())
                                    .isEqualTo(Status.Code.INVALID_ARGUMENT);
                            assertThat(e.getStatus().getDescription())
                                    .isEqualTo("etcdserver: key is not provided");
                        });
        HttpResponse<String> json = send("POST", "/v3/kv/range", "{}");
        assertThat(json.statusCode()).isEqualTo(400);
        assertThat(json.body())
                .isEqualTo("{\"code\":3,\"message\":\"etcdserver: key is not provided\"}");
    }

    @Test
    void unknownMethodsAreRefusedWithEtcdsText() {
        assertThat(NamedCall.refusal(channel, "etcdserverpb.Nothing/Range"))
                .isEqualTo("UNIMPLEMENTED: unknown service etcdserverpb.Nothing");
        assertThat(NamedCall.refusal(channel, "etcdserverpb.KV/Nothing"))
                .isEqualTo("UNIMPLEMENTED: unknown method Nothing for service etcdserverpb.KV");
        assertThat(NamedCall.refusal(channel, "Nothing"))
                .isEqualTo("UNIMPLEMENTED: malformed method name: \"/Nothing\"");
    }

    @Test
    void learnersServeOnlySomeMethods() {
        member.learner = true;
        assertThatThrownBy(() ->
                        ClusterGrpc.newBlockingStub(channel)
                                .memberList(MemberListRequest.getDefaultInstance()))
                .hasMessageContaining("etcdserver: rpc not supported for learner");
    }

    @Test
    void requestsAreRefusedUntilTheClusterVersionIsKnown() {
        member.clusterVersion = null;
        assertThatThrownBy(() ->
                        ClusterGrpc.newBlockingStub(channel)
                                .memberList(MemberListRequest.getDefaultInstance()))
                .hasMessageContaining("etcdserver: not capable");
    }

    @Test
    void refusalsOfAMemberThatIsNotReadyHaveTheCodeOfItsVersion() {
        ThrowingCallable call =
                () ->
                        ClusterGrpc.newBlockingStub(channel)
                                .memberList(MemberListRequest.getDefaultInstance());
        member.learner = true;
        member.serverVersion = "3.6.14";
        assertThatThrownBy(call)
                .hasMessage("FAILED_PRECONDITION: etcdserver: rpc not supported for learner");

        member.serverVersion = "3.5.30";
        assertThatThrownBy(call)
                .hasMessage("UNAVAILABLE: etcdserver: rpc not supported for learner");
        member.clusterVersion = null;
        assertThatThrownBy(call).hasMessage("UNAVAILABLE: etcdserver: not capable");
    }

    @Test
    void longHeadersAreAccepted() {
        Metadata headers = new Metadata();
        headers.put(
                Metadata.Key.of("long", Metadata.ASCII_STRING_MARSHALLER), "x".repeat(1_000_000));
        MemberListResponse answer =
                ClusterGrpc.newBlockingStub(channel)
                        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                        .memberList(MemberListRequest.getDefaultInstance());
        assertThat(answer.getMembersCount()).isEqualTo(1);
    }

    @Test
    void tooLargeMessagesAreRefusedWithBothSizes() {
        PutRequest put =
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .setValue(ByteString.copyFrom(new byte[3 << 20]))
                        .build();
        assertThatThrownBy(() -> KVGrpc.newBlockingStub(channel).put(put))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> {
                            assertThat(e.getStatus().getCode())
                                    .isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
                            assertThat(e.getStatus().getDescription())
                                    .isEqualTo(
                                            "grpc: received message larger than max ("
                                                    + put.getSerializedSize()
                                                    + " vs. 2097152)");
                        });
    }

    @Test
    void entriesAboveTheLimitAreRefused() {
        PutRequest put =
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .setValue(ByteString.copyFrom(new byte[1_572_864]))
                        .build();
        assertThatThrownBy(() -> KVGrpc.newBlockingStub(channel).put(put))
                .hasMessageContaining("etcdserver: request is too large");
        assertThat(member.proposals).isEmpty();
    }
}
