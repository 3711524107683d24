package dev.plinth.lab.torture.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeResponse;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.torture.cluster.MemberLimits;
import dev.plinth.lab.torture.faults.FaultLog;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.Violations;
import dev.plinth.lab.torture.traffic.CrossMemberTraffic.LeaseCall;
import dev.plinth.lab.torture.traffic.EndpointPicker.Endpoint;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** One server plays two members. The second one can miss a grant or a revocation of the first. */
@Timeout(60)
final class CrossMemberTrafficTest {
    private static final long LEASE = 7;
    private static final long TTL = 6;

    private final Violations violations = new Violations();
    private final Server server;
    private final PlinthClient client;

    private volatile boolean missesGrant;
    private volatile boolean missesRevocation;
    private volatile boolean grantChangesTerm;
    private volatile long grantNanos;
    private volatile boolean isKnown;
    private volatile long term = 2;
    private volatile long nowNanos;

    CrossMemberTrafficTest() throws IOException {
        server =
                NettyServerBuilder.forAddress(
                                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                        .directExecutor()
                        .addService(new Leases())
                        .addService(new Keys())
                        .addService(new Terms())
                        .build()
                        .start();
        client = PlinthClient.builder("127.0.0.1:" + server.getPort()).checksHealth(false).build();
    }

    @AfterEach
    void stop() throws InterruptedException {
        client.close();
        server.shutdownNow().awaitTermination();
    }

    private List<String> violationsOf(LeaseCall use) {
        RecordingClient caller =
                new RecordingClient(
                        1,
                        new EndpointPicker(
                                List.of(new Endpoint("m1", client), new Endpoint("m2", client))),
                        new SplittableRandom(1),
                        () -> nowNanos);
        TrafficContext context =
                new TrafficContext(
                        List.of(),
                        MemberLimits.draw(new SplittableRandom(1)),
                        new ChangeLog(violations),
                        violations,
                        new FaultLog(),
                        () -> nowNanos,
                        (_, _) -> caller);
        new CrossMemberTraffic(context).checkLeaseVisibility(caller, use);
        return violations.kept().stream().map(Object::toString).toList();
    }

    @ParameterizedTest
    @EnumSource
    void membersThatKnowEverythingPass(LeaseCall use) {
        assertThat(violationsOf(use)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"RENEWAL,renewal", "TIME_TO_LIVE,time to live", "PUT,put"})
    void aMissedGrantIsReported(LeaseCall use, String call) {
        missesGrant = true;
        assertThat(violationsOf(use))
                .singleElement()
                .asString()
                .contains("m1 granted", "(" + call + ") at m2 did not find it");
    }

    @ParameterizedTest
    @EnumSource
    void aMissedRevocationIsReported(LeaseCall use) {
        missesRevocation = true;
        assertThat(violationsOf(use))
                .singleElement()
                .asString()
                .contains("m1 revoked", "at m2 found it");
    }

    @ParameterizedTest
    @CsvSource({"RENEWAL,0", "TIME_TO_LIVE,0", "PUT,1"})
    void aChangeOfLeaderExcusesAllButAPut(LeaseCall use, int reports) {
        missesGrant = true;
        grantChangesTerm = true;
        assertThat(violationsOf(use)).hasSize(reports);
    }

    @Test
    void aLeaseMayHaveExpired() {
        missesGrant = true;
        grantNanos = TTL * 1_000_000_000L;
        assertThat(violationsOf(LeaseCall.PUT)).isEmpty();
    }

    private static <T> void respond(StreamObserver<T> call, T response) {
        call.onNext(response);
        call.onCompleted();
    }

    private final class Leases extends LeaseGrpc.LeaseImplBase {
        @Override
        public void leaseGrant(LeaseGrantRequest request, StreamObserver<LeaseGrantResponse> call) {
            isKnown = !missesGrant;
            term = grantChangesTerm ? 3 : 2;
            nowNanos = grantNanos;
            respond(call, LeaseGrantResponse.newBuilder().setID(LEASE).setTTL(TTL).build());
        }

        @Override
        public void leaseRevoke(
                LeaseRevokeRequest request, StreamObserver<LeaseRevokeResponse> call) {
            isKnown = missesRevocation;
            respond(call, LeaseRevokeResponse.getDefaultInstance());
        }

        @Override
        public void leaseTimeToLive(
                LeaseTimeToLiveRequest request, StreamObserver<LeaseTimeToLiveResponse> call) {
            long ttl = isKnown ? TTL : -1;
            respond(call, LeaseTimeToLiveResponse.newBuilder().setID(LEASE).setTTL(ttl).build());
        }

        @Override
        public StreamObserver<LeaseKeepAliveRequest> leaseKeepAlive(
                StreamObserver<LeaseKeepAliveResponse> call) {
            return new StreamObserver<>() {
                @Override
                public void onNext(LeaseKeepAliveRequest request) {
                    long ttl = isKnown ? TTL : 0;
                    call.onNext(
                            LeaseKeepAliveResponse.newBuilder().setID(LEASE).setTTL(ttl).build());
                }

                @Override
                public void onError(Throwable cause) {}

                @Override
                public void onCompleted() {
                    call.onCompleted();
                }
            };
        }
    }

    private final class Keys extends KVGrpc.KVImplBase {
        @Override
        public void put(PutRequest request, StreamObserver<PutResponse> call) {
            if (isKnown) {
                respond(call, PutResponse.getDefaultInstance());
            } else {
                call.onError(
                        Status.NOT_FOUND
                                .withDescription("etcdserver: requested lease not found")
                                .asException());
            }
        }
    }

    private final class Terms extends MaintenanceGrpc.MaintenanceImplBase {
        @Override
        public void status(StatusRequest request, StreamObserver<StatusResponse> call) {
            ResponseHeader.Builder header = ResponseHeader.newBuilder().setRaftTerm(term);
            respond(call, StatusResponse.newBuilder().setHeader(header).build());
        }
    }
}
