package dev.plinth.server.clients.api;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteRequest;
import dev.plinth.api.etcdserverpb.MemberPromoteResponse;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveResponse;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateResponse;
import dev.plinth.server.clients.call.CallBarrier;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Implements etcd's gRPC service {@code Cluster}, which lists and changes the members of the
 * cluster. Response headers of this service contain no revision.
 */
final class ClusterService {
    /**
     * The length of all peer URLs of one member. Every member keeps them in its heap, and sends
     * them in a header to the others.
     */
    private static final int URL_CHARS_MAX = 8 << 10;

    private final LocalMember member;
    private final Callers callers;
    private final AuthStore auth;
    private final ClusterCalls cluster;

    ClusterService(MemberState state, ClusterCalls cluster, Callers callers) {
        this.callers = callers;
        this.auth = state.auth();
        this.member = state.member();
        this.cluster = cluster;
    }

    void memberList(MemberListRequest request, UnaryCall call) {
        if (request.getLinearizable()) {
            // Pinning keeps the call's memory charged during the wait, even if the client cancels.
            member.readBarrier(CallBarrier.pinning(call, () -> checkUserAndList(call)));
        } else {
            checkUserAndList(call);
        }
    }

    private void checkUserAndList(UnaryCall call) {
        callers.identify(
                call,
                caller -> {
                    auth.checkUser(caller);
                    respondMembers(call);
                });
    }

    private void respondMembers(UnaryCall call) {
        var response = MemberListResponse.newBuilder().addAllMembers(toProtos(member.members()));
        call.respond(/* revision= */ 0, ResponseBody.of(response.build()));
    }

    void memberAdd(MemberAddRequest request, UnaryCall call) throws RefusedException {
        checkLength(request.getPeerURLsList());
        List<String> urls = normalizeUrls(request.getPeerURLsList());
        asAdmin(
                call,
                () -> cluster.add(urls, request.getIsLearner()),
                added ->
                        MemberAddResponse.newBuilder()
                                .setMember(toProto(added.member()))
                                .addAllMembers(toProtos(added.members()))
                                .build());
    }

    void memberRemove(MemberRemoveRequest request, UnaryCall call) {
        asAdmin(
                call,
                () -> cluster.remove(request.getID()),
                members ->
                        MemberRemoveResponse.newBuilder().addAllMembers(toProtos(members)).build());
    }

    /** Changes a member's peer URLs. As in etcd, their form is not validated. */
    void memberUpdate(MemberUpdateRequest request, UnaryCall call) throws RefusedException {
        checkLength(request.getPeerURLsList());
        List<String> urls = List.copyOf(request.getPeerURLsList());
        asAdmin(
                call,
                () -> cluster.update(request.getID(), urls),
                members ->
                        MemberUpdateResponse.newBuilder().addAllMembers(toProtos(members)).build());
    }

    void memberPromote(MemberPromoteRequest request, UnaryCall call) {
        // Only the leader can do this. Other members ask it, and it checks the caller's token.
        String token = Callers.tokenOf(call);
        asAdmin(
                call,
                () -> cluster.promote(request.getID(), token),
                members ->
                        MemberPromoteResponse.newBuilder()
                                .addAllMembers(toProtos(members))
                                .build());
    }

    private static void checkLength(List<String> urls) throws RefusedException {
        if (urls.stream().mapToLong(String::length).sum() > URL_CHARS_MAX) {
            throw RefusedException.of(EtcdError.MEMBER_BAD_URLS);
        }
    }

    private static List<String> normalizeUrls(List<String> urls) throws RefusedException {
        if (urls.isEmpty()) {
            throw RefusedException.of(EtcdError.MEMBER_BAD_URLS);
        }
        try {
            return urls.stream().map(url -> ListenUrl.parse(url).text()).toList();
        } catch (IllegalArgumentException e) {
            throw RefusedException.of(EtcdError.MEMBER_BAD_URLS);
        }
    }

    /**
     * Checks that the caller is an administrator, starts the change, and responds with its result.
     */
    private <T> void asAdmin(
            UnaryCall call,
            Supplier<CompletionStage<T>> change,
            Function<T, MessageLite> toResponse) {
        callers.identify(
                call,
                caller -> {
                    auth.checkAdmin(caller);
                    var _ =
                            change.get()
                                    .whenComplete((outcome, failure) -> {
                                        if (failure != null) {
                                            call.refuse(RefusedException.of(failure));
                                        } else {
                                            call.respond(
                                                    /* revision= */ 0,
                                                    ResponseBody.of(toResponse.apply(outcome)));
                                        }
                                    });
                });
    }

    private static List<Member> toProtos(List<ClusterMember> members) {
        return members.stream().map(ClusterService::toProto).toList();
    }

    private static Member toProto(ClusterMember member) {
        return Member.newBuilder()
                .setID(member.id())
                .setName(member.name())
                .addAllPeerURLs(member.peerUrls())
                .addAllClientURLs(member.clientUrls())
                .setIsLearner(member.isLearner())
                .build();
    }
}
