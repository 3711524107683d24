package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Writes through a proxy and directly to a member, and records what serializable reads return. An
 * old value shows that the response came from the proxy's cache. All ranges have an end, because
 * etcd's proxy does not notice writes in others.
 */
final class CachedReads implements AutoCloseable {
    private final ManagedChannel toProxy;
    private final ManagedChannel toMember;
    private final KVGrpc.KVBlockingStub proxy;
    private final KVGrpc.KVBlockingStub member;
    private final String namespace;
    private final long base;
    private final List<String> seen = new ArrayList<>();

    /**
     * @param namespace the proxy's namespace; all its keys are deleted
     */
    CachedReads(String proxy, String member, String namespace) {
        this.toProxy = NettyChannelBuilder.forTarget(proxy).usePlaintext().build();
        this.toMember = NettyChannelBuilder.forTarget(member).usePlaintext().build();
        this.proxy = KVGrpc.newBlockingStub(toProxy);
        this.member = KVGrpc.newBlockingStub(toMember);
        this.namespace = namespace;
        this.base =
                this.member
                        .deleteRange(
                                DeleteRangeRequest.newBuilder()
                                        .setKey(bytes(namespace + "a"))
                                        .setRangeEnd(bytes(namespace + "z"))
                                        .build())
                        .getHeader()
                        .getRevision();
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    /** Runs all steps. Returns one line for each read, with the response. */
    List<String> all() {
        ofOneKey();
        ofRanges();
        ofTransactions();
        ofOldRevisions();
        return seen;
    }

    private void ofOneKey() {
        through("k", "1");
        read("k", "");
        beside("k", "2");
        read("k", "");
        note("linearizable", get("k", "").build());
        beside("k", "3");
        read("k", "");
        through("k", "4");
        read("k", "");
        read("m", "");
        beside("m", "1");
        read("m", "");
    }

    private void ofRanges() {
        read("a", "n");
        beside("b", "1");
        read("a", "n");
        note("one of them", get("a", "n").setSerializable(true).setLimit(1).build());
        through("n", "behind the range");
        read("a", "n");
        through("c", "1");
        read("a", "n");
        beside("c", "2");
        var _ = proxy.deleteRange(DeleteRangeRequest.newBuilder().setKey(bytes("o")).build());
        read("a", "n");
        var _ =
                proxy.deleteRange(
                        DeleteRangeRequest.newBuilder()
                                .setKey(bytes("l"))
                                .setRangeEnd(bytes("p"))
                                .build());
        read("a", "n");
    }

    private void ofTransactions() {
        read("k", "");
        beside("k", "5");
        var _ =
                proxy.txn(
                        TxnRequest.newBuilder()
                                .addCompare(Compare.newBuilder().setKey(bytes("k")).setVersion(99))
                                .build());
        read("k", "");
        var _ =
                proxy.txn(
                        TxnRequest.newBuilder()
                                .addSuccess(RequestOp.newBuilder().setRequestPut(put("e", "1")))
                                .addSuccess(RequestOp.newBuilder().setRequestRange(get("e", "")))
                                .build());
        beside("e", "2");
        read("e", "");
    }

    private void ofOldRevisions() {
        long old = revision();
        through("f", "1");
        through("f", "2");
        through("f", "3");
        readAt(old + 1);
        compact(member, old + 2);
        readAt(old + 1);
        readAt(old + 2);
        compact(proxy, old + 3);
        readAt(old + 1);
        readAt(old + 2);
        readAt(old + 3);
        read("f", "");
        beside("f", "4");
        read("f", "");
    }

    private void readAt(long revision) {
        note("old", get("f", "").setSerializable(true).setRevision(revision).build());
    }

    private static void compact(KVGrpc.KVBlockingStub where, long revision) {
        var _ = where.compact(CompactionRequest.newBuilder().setRevision(revision).build());
    }

    private long revision() {
        return member.range(get("none", "").build()).getHeader().getRevision();
    }

    private static PutRequest put(String key, String value) {
        return PutRequest.newBuilder().setKey(bytes(key)).setValue(bytes(value)).build();
    }

    private void through(String key, String value) {
        var _ = proxy.put(put(key, value));
    }

    private void beside(String key, String value) {
        var _ = member.put(put(namespace + key, value));
    }

    private static RangeRequest.Builder get(String key, String end) {
        return RangeRequest.newBuilder().setKey(bytes(key)).setRangeEnd(bytes(end));
    }

    private void read(String key, String end) {
        note("serializable", get(key, end).setSerializable(true).build());
    }

    private void note(String kind, RangeRequest request) {
        String response;
        try {
            response = text(proxy.range(request));
        } catch (StatusRuntimeException e) {
            response = String.valueOf(e.getMessage());
        }
        seen.add(
                "%d. %s %s: %s"
                        .formatted(
                                seen.size() + 1, kind, request.getKey().toStringUtf8(), response));
    }

    /** Formats a response. Revisions count from the first step. */
    private String text(RangeResponse response) {
        return response.getKvsList().stream()
                .map(entry -> entry.getKey().toStringUtf8() + "=" + entry.getValue().toStringUtf8())
                .collect(
                        Collectors.joining(
                                " ", "", " at " + (response.getHeader().getRevision() - base)));
    }

    @Override
    public void close() {
        toProxy.shutdownNow();
        toMember.shutdownNow();
    }
}
