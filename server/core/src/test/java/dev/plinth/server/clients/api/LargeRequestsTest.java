package dev.plinth.server.clients.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.boot.engine.AuthLoadCheck;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.LoginRequirement;
import dev.plinth.server.clients.encoding.RequestItems;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.MainStorePolicy;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The main store's limits for what a request becomes in memory, each just below and above. */
final class LargeRequestsTest {
    private static final MemoryPlan PLAN = new MemoryPlan(88 << 20);
    private static final String NO_MEMORY = "memory budget exceeded";

    private long leaseBytes;
    private final MemoryBudget memory =
            new MemoryBudget(PLAN.budgetBytes(), PLAN, () -> leaseBytes, new StoreQuotas());
    private final List<Runnable> pool = new ArrayList<>();
    private boolean isPoolBusy;
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around =
                new ServiceSurroundings(
                        folder,
                        memory,
                        task -> {
                            if (isPoolBusy) {
                                pool.add(task);
                            } else {
                                task.run();
                            }
                        });
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private FakeCall call(MethodDescriptor<?, ?> method, MessageLite request) {
        return around.call(method, Headers.NONE, request);
    }

    /** A transaction with this many empty ones in it, on three levels. */
    private static TxnRequest wide(int items) {
        return wide(items, List.of(1 + 40 + 40 * 40, 1 + 40, 1));
    }

    private static TxnRequest wide(int items, List<Integer> itemsPerOperation) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        int each = itemsPerOperation.getFirst();
        for (int left = items; left > 0; left -= each) {
            int inner = Math.min(left, each) - 1;
            txn.addSuccessBuilder()
                    .setRequestTxn(
                            inner == 0
                                    ? TxnRequest.getDefaultInstance()
                                    : wide(
                                            inner,
                                            itemsPerOperation.subList(
                                                    1, itemsPerOperation.size())));
        }
        return txn.build();
    }

    private static PutRequest put(String key, String value) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8(value))
                .build();
    }

    @Test
    void itemsOfATransactionFollowTheMemory() {
        assertThat(PLAN.txnItemsMax()).isEqualTo(9011);

        assertThat(call(KVGrpc.getTxnMethod(), wide(9012)).end().getDescription())
                .startsWith("etcdserver: too many operations in txn request: it has 9012");
        assertThat(around.member.proposals).isEmpty();
        assertThat(call(KVGrpc.getTxnMethod(), wide(9011)).hasEnded()).isFalse();
        assertThat(around.member.proposals).hasSize(1);
    }

    @Test
    void decodedTransactionIsChargedWhileAQueueHasItEvenIfCancelled() {
        isPoolBusy = true;
        for (int i = 0; i < 2; i++) {
            call(KVGrpc.getTxnMethod(), wide(9000)).cancel();
        }
        assertThat(memory.chargedBytes(Use.REQUESTS))
                .isGreaterThanOrEqualTo(2 * 9000 * RequestItems.DECODED_BYTES);

        List<FakeCall> more =
                nCopies(20, wide(9000)).stream()
                        .map(txn -> call(KVGrpc.getTxnMethod(), txn))
                        .toList();
        assertThat(more.getLast().end().getDescription()).contains(NO_MEMORY);

        more.stream().filter(call -> !call.hasEnded()).forEach(FakeCall::cancel);
        isPoolBusy = false;
        pool.forEach(Runnable::run);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
    }

    @Test
    void otherListsHaveALimit() {
        WatchCreateRequest.Builder watch =
                WatchCreateRequest.newBuilder()
                        .addAllFilters(nCopies(256, WatchCreateRequest.FilterType.NOPUT));
        assertThat(
                        call(
                                        WatchGrpc.getWatchMethod(),
                                        WatchRequest.newBuilder().setCreateRequest(watch).build())
                                .hasEnded())
                .isFalse();

        watch.addFilters(WatchCreateRequest.FilterType.NOPUT);
        assertThat(
                        call(
                                        WatchGrpc.getWatchMethod(),
                                        WatchRequest.newBuilder().setCreateRequest(watch).build())
                                .end()
                                .getDescription())
                .contains("more than 256 elements");
        assertThat(
                        call(
                                        ClusterGrpc.getMemberAddMethod(),
                                        MemberAddRequest.newBuilder()
                                                .addAllPeerURLs(nCopies(257, ""))
                                                .build())
                                .end()
                                .getDescription())
                .contains("more than 256 elements");
    }

    @Test
    void peerUrlsOfAMemberHaveALimit() {
        around.enableAuth();
        MemberUpdateRequest.Builder update =
                MemberUpdateRequest.newBuilder().addAllPeerURLs(nCopies(8, "u".repeat(1024)));

        // This one gets as far as the check of its user.
        assertThat(call(ClusterGrpc.getMemberUpdateMethod(), update.build()).end().getDescription())
                .isEqualTo(EtcdError.USER_NAME_EMPTY.text());
        assertThat(
                        call(ClusterGrpc.getMemberUpdateMethod(), update.addPeerURLs("u").build())
                                .end()
                                .getDescription())
                .isEqualTo(EtcdError.MEMBER_BAD_URLS.text());
    }

    @Test
    void longOrWideRequestNeedsALogin() {
        around.enableAuth();
        PutRequest longest = put("k", "v".repeat(LoginRequirement.ANONYMOUS_BYTES_MAX - 7));
        PutRequest tooLong = put("k", "v".repeat(LoginRequirement.ANONYMOUS_BYTES_MAX - 6));
        assertThat(longest.getSerializedSize()).isEqualTo(LoginRequirement.ANONYMOUS_BYTES_MAX);

        assertThat(call(KVGrpc.getTxnMethod(), wide(1025)).end().getDescription())
                .isEqualTo(EtcdError.USER_NAME_EMPTY.text());
        FakeCall announced = new FakeCall(KVGrpc.getPutMethod());
        var _ =
                around.handler(announced.method())
                        .start(announced)
                        .onLengthAnnounced(tooLong.getSerializedSize(), null);
        assertThat(announced.end().getDescription()).isEqualTo(EtcdError.USER_NAME_EMPTY.text());
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
        assertThat(around.member.proposals).isEmpty();

        var _ = call(KVGrpc.getPutMethod(), longest);
        Headers root = around.headersOf("root");
        var _ = around.call(KVGrpc.getPutMethod(), root, tooLong);
        var _ = around.call(KVGrpc.getTxnMethod(), root, wide(1025));
        assertThat(around.member.proposals).hasSize(3);
    }

    @Test
    void longHeadersLeaveRoomForOtherCalls() {
        Headers longHeaders = Headers.of(List.of("x", "v".repeat(1_000_000)));
        List<FakeCall> calls =
                nCopies(20, longHeaders).stream()
                        .map(headers ->
                                around.call(
                                        WatchGrpc.getWatchMethod(),
                                        headers,
                                        WatchRequest.getDefaultInstance()))
                        .toList();

        assertThat(calls.getFirst().hasEnded()).isFalse();
        assertThat(calls.getLast().end().getDescription()).contains(NO_MEMORY, "long headers");
        Headers usual = Headers.of(List.of("x", "v".repeat(8000)));
        List<FakeCall> others =
                nCopies(200, usual).stream()
                        .map(headers ->
                                around.call(
                                        WatchGrpc.getWatchMethod(),
                                        headers,
                                        WatchRequest.getDefaultInstance()))
                        .toList();
        assertThat(others).noneMatch(FakeCall::hasEnded);

        others.forEach(FakeCall::cancel);
        calls.stream().filter(call -> !call.hasEnded()).forEach(FakeCall::cancel);
        assertThat(memory.chargedBytes(Use.CALLS)).isZero();
    }

    /** Limits the settings to 128 KiB. */
    private ClientPolicy useSmallPolicy() {
        var state = around.context.state();
        ClientPolicy policy =
                new MainStorePolicy(
                        state.auth(),
                        state.alarms(),
                        around.store.quotas(),
                        new MemoryPlan(1 << 20),
                        memory,
                        /* txnOperationsMax= */ 128);
        around.usePolicy(policy);
        return policy;
    }

    /** Makes a call, and applies it if it is proposed. */
    private Status apply(MethodDescriptor<?, ?> method, MessageLite request) {
        FakeCall call = call(method, request);
        if (!call.hasEnded()) {
            around.applyEntry(around.member.proposals.getLast());
        }
        call.listener.onEnded();
        return call.end();
    }

    private Status grant(String role, int number) {
        Permission permission =
                Permission.newBuilder()
                        .setKey(ByteString.copyFromUtf8(number + "k".repeat(4000)))
                        .build();
        return apply(
                AuthGrpc.getRoleGrantPermissionMethod(),
                AuthRoleGrantPermissionRequest.newBuilder()
                        .setName(role)
                        .setPerm(permission)
                        .build());
    }

    /** A transaction with this many compares over a range, in nested ones of at most 64. */
    private static TxnRequest rangeCompares(int count) {
        Compare range =
                Compare.newBuilder()
                        .setKey(ByteString.copyFromUtf8("a"))
                        .setRangeEnd(ByteString.copyFromUtf8("b"))
                        .build();
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        txn.addFailureBuilder().setRequestPut(put("k", "v"));
        for (int left = count; left > 0; left -= 64) {
            txn.addSuccessBuilder()
                    .getRequestTxnBuilder()
                    .addAllCompare(nCopies(Math.min(left, 64), range));
        }
        return txn.build();
    }

    @Test
    void nestedRangesOfATransactionHaveALimit() {
        var _ = useSmallPolicy();

        assertThat(call(KVGrpc.getTxnMethod(), rangeCompares(1025)).end().getDescription())
                .startsWith("etcdserver: too many operations in txn request: it has 1025");
        assertThat(around.member.proposals).isEmpty();
        assertThat(call(KVGrpc.getTxnMethod(), rangeCompares(1024)).hasEnded()).isFalse();
        assertThat(around.member.proposals).hasSize(1);
    }

    @Test
    void permissionsAreRefusedBeforeTheLogUntilSomeAreDeleted() {
        var _ = useSmallPolicy();
        around.addUser("user", "large");
        around.addUser("other", "small");
        int granted = 0;
        while (grant("large", granted).isOk() && granted < 100) {
            granted++;
        }

        // One role gets a quarter, because each change writes all of it again.
        assertThat(granted).isBetween(6, 8);
        assertThat(around.member.proposals).hasSize(granted);
        assertThat(grant("large", granted).getDescription()).contains(NO_MEMORY, "users, roles");
        assertThat(grant("small", 0).isOk()).isTrue();
        assertThat(
                        apply(
                                        AuthGrpc.getRoleDeleteMethod(),
                                        AuthRoleDeleteRequest.newBuilder().setRole("large").build())
                                .isOk())
                .isTrue();
    }

    /** Stores a pair if its put is proposed, and returns whether it was. */
    private boolean tryPut(String key, String value) {
        FakeCall call = call(KVGrpc.getPutMethod(), put(key, value));
        if (call.hasEnded()) {
            return false;
        }
        try (WriteView write = around.store.write()) {
            write.put(key.getBytes(UTF_8), value.getBytes(UTF_8), 0);
            write.end();
        }
        call.cancel();
        return true;
    }

    @Test
    void fullSettingsRefuseNewPrefixQuotasButNoOtherPut() {
        ClientPolicy policy = useSmallPolicy();
        int quotas = 0;
        while (tryPut("/plinth/quota/" + quotas, "keys=5") && quotas < 1000) {
            quotas++;
        }

        assertThat(quotas).isBetween(90, 110);
        assertThat(tryPut("/plinth/quota/0", "keys=6")).isTrue();
        assertThat(tryPut("ordinary", "")).isTrue();
        assertThat(policy.arePutsRefused()).isFalse();
    }

    @Test
    void tokensHaveALimit() {
        ClientPolicy policy = useSmallPolicy();
        var tokens = around.context.state().auth().tokens();
        for (int index = 0; index < 819; index++) {
            var _ = tokens.assign("letters", "root", index);
        }
        assertThat(policy.areTokensFull()).isFalse();

        var _ = tokens.assign("letters", "root", 819);
        assertThatThrownBy(policy::checkLogin).hasMessageContaining("tokens of the cluster");
    }

    @Test
    void startWithTooManyPermissionsSaysHowMuchMemoryItNeeds() throws Exception {
        around.addUser("user", "large");
        for (int i = 0; i < 20; i++) {
            assertThat(grant("large", i).isOk()).isTrue();
        }

        AuthLoadCheck.check(around.backend, /* heapBytes= */ 400_000);
        assertThatThrownBy(() -> AuthLoadCheck.check(around.backend, /* heapBytes= */ 200_000))
                .hasMessageContaining("give the member 132 MiB of memory");
    }

    @Test
    void onlyALongTransactionIsCheckedByAnotherThread() {
        isPoolBusy = true;
        var _ = call(KVGrpc.getTxnMethod(), wide(1024));
        assertThat(around.member.proposals).hasSize(1);
        var _ = call(KVGrpc.getTxnMethod(), wide(1025));
        assertThat(around.member.proposals).hasSize(1);
        assertThat(pool).isNotEmpty();
    }

    @Test
    void fullSharedMemoryRefusesSettingsBeforeLogins() throws RefusedException {
        ClientPolicy policy = useSmallPolicy();
        memory.lasting().chargeWatcher(1 << 20);
        leaseBytes = memory.lasting().roomForLeasesAndSettings();
        assertThat(policy.areSettingsFull()).isTrue();
        policy.checkLogin();

        leaseBytes += memory.lasting().roomForTokens();
        assertThat(policy.areTokensFull()).isTrue();
        memory.lasting().releaseWatcher(1 << 20);
        policy.checkLogin();
    }
}
