package dev.plinth.server.state.apply;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.RangeResult;
import java.io.IOException;
import java.lang.foreign.ValueLayout;

/** Decodes stored key-value pairs into messages, for responses that combine several results. */
final class StoredPairs {
    private StoredPairs() {}

    static KeyValue decodePair(RangeResult result, int i) {
        // The key and the value point into this one copy. Without aliasing, the parser would make
        // up to three copies.
        byte[] copy = result.encoded(i).toArray(ValueLayout.JAVA_BYTE);
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(copy).newCodedInput();
        in.enableAliasing(true);
        try {
            return KeyValue.parseFrom(in);
        } catch (IOException e) {
            // The page may have been damaged since its checksum was verified. If so, recheck()
            // throws a better error, which names the page.
            result.recheck();
            throw new IllegalStateException(
                    "stored pair at revision " + result.modRevision(i) + " is damaged", e);
        }
    }

    static RangeResponse.Builder response(RangeResult result) {
        RangeResponse.Builder response = RangeResponse.newBuilder();
        for (int i = 0; i < result.size(); i++) {
            response.addKvs(decodePair(result, i));
        }
        // Throws if any of the pairs came from a damaged page.
        result.recheck();
        return response.setMore(result.more()).setCount(result.count());
    }
}
