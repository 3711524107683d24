package dev.plinth.tools.diagnostics;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.mvcc.usage.Usage;
import dev.plinth.mvcc.usage.UsageTally;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.text.WorkProgress;

/**
 * Measures the space of the live keys for {@code ctl du}, on a server that offers only etcd's API.
 * It reads all keys at one revision, one page after the other. The first page has few keys. Later
 * pages have more, as long as the responses stay small.
 */
record RangeScan(EtcdClient client, ParsedFlags flags, WorkProgress progress) {
    private static final int PAGE_KEYS_MIN = 8;
    private static final int PAGE_KEYS_MAX = 2048;

    /** The size of a response that the scan aims not to exceed. */
    private static final long PAGE_BYTES = 4 << 20;

    Usage measure(InsightRequest request) throws CallFailure {
        ByteString prefix = ByteString.copyFrom(request.prefixBytes());
        RangeRequest wholeRange =
                RangeRequest.newBuilder()
                        .setKey(prefix.isEmpty() ? KeyBytes.ZERO : prefix)
                        .setRangeEnd(KeyBytes.prefixEnd(prefix))
                        .setSerializable(true)
                        .build();
        RangeResponse counted = read(wholeRange.toBuilder().setCountOnly(true).build());
        long revision = counted.getHeader().getRevision();
        RangeRequest atRevision = wholeRange.toBuilder().setRevision(revision).build();
        return UsageTally.of(
                request.validateAndGetLevels(),
                request.limit(),
                revision,
                tally -> scan(atRevision, counted.getCount(), tally));
    }

    private void scan(RangeRequest wholeRange, long totalKeys, UsageTally tally)
            throws CallFailure {
        RangeRequest.Builder next = wholeRange.toBuilder().setLimit(PAGE_KEYS_MIN);
        long scannedKeys = 0;
        while (true) {
            RangeResponse page = read(next.build());
            for (KeyValue pair : page.getKvsList()) {
                tally.add(pair.getKey().toByteArray(), pair.getValue().size(), /* isLive= */ true);
            }
            scannedKeys += page.getKvsCount();
            progress.update(scannedKeys, totalKeys);
            if (!page.getMore() || page.getKvsCount() == 0) {
                return;
            }
            long keysThatFit = PAGE_BYTES * page.getKvsCount() / page.getSerializedSize();
            // The next page begins just after the last key, and has at most twice as many keys.
            next.setKey(page.getKvsList().getLast().getKey().concat(KeyBytes.ZERO))
                    .setLimit(
                            Math.clamp(
                                    Math.min(keysThatFit, 2 * next.getLimit()),
                                    PAGE_KEYS_MIN,
                                    PAGE_KEYS_MAX));
        }
    }

    private RangeResponse read(RangeRequest request) throws CallFailure {
        return client.call(
                KVGrpc.getRangeMethod(),
                request,
                MemberRequests.deadline(flags, /* moreMillis= */ 0));
    }
}
