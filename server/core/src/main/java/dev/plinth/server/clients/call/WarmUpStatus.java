package dev.plinth.server.clients.call;

import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.StatusResponse;

/**
 * Writes and reads the extra field of a {@code StatusResponse} which says that the member is still
 * warming up its JVM. A status without the field comes from a warm member.
 */
public final class WarmUpStatus {
    /**
     * The field's number. etcd does not define it, so its clients skip it. {@link OtherStores} uses
     * 1000.
     */
    private static final int FIELD = 1001;

    private WarmUpStatus() {}

    public static void markWarmingUp(StatusResponse.Builder status) {
        UnknownFieldSet.Field field = UnknownFieldSet.Field.newBuilder().addVarint(1).build();
        status.mergeUnknownFields(UnknownFieldSet.newBuilder().addField(FIELD, field).build());
    }

    public static boolean isWarmingUp(StatusResponse status) {
        return status.getUnknownFields().hasField(FIELD);
    }
}
