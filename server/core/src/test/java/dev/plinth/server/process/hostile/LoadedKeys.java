package dev.plinth.server.process.hostile;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import java.util.Random;

/** The keys in a {@link LoadedProgram} and the requests that read them. */
final class LoadedKeys {
    /** A key that is never written; used for watches and elections. */
    static final ByteString SMALL = ByteString.copyFromUtf8("k");

    static final int LARGE_COUNT = 16;

    /** Just below the size from which values are read in chunks. */
    private static final int LARGE_BYTES = 1_000_000;

    static final RangeRequest LARGE_ONE =
            RangeRequest.newBuilder().setKey(large(0)).setSerializable(true).build();
    static final RangeRequest ALL =
            RangeRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8("large"))
                    .setRangeEnd(ByteString.copyFromUtf8("largf"))
                    .build();

    /** The same requests as JSON for the gateway. */
    static final String JSON_LARGE = "{\"key\":\"bGFyZ2Uw\"}";

    static final String JSON_ALL = "{\"key\":\"bGFyZ2U=\",\"range_end\":\"bGFyZ2Y=\"}";

    private LoadedKeys() {}

    private static ByteString large(int number) {
        return ByteString.copyFromUtf8("large" + number);
    }

    /** The value of a large key. */
    static ByteString value(int number) {
        byte[] value = new byte[LARGE_BYTES];
        new Random(number).nextBytes(value);
        return ByteString.copyFrom(value);
    }

    static void put(KVGrpc.KVBlockingStub keys) {
        for (int i = 0; i < LARGE_COUNT; i++) {
            PutRequest.Builder put = PutRequest.newBuilder().setKey(large(i));
            var _ = keys.put(put.setValue(value(i)).build());
        }
    }
}
