package dev.plinth.server.clients.call;

import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.StatusResponse;

/** Says in a status that the member is still warming up. A status without it is of a warm one. */
public final class WarmUpStatus {
    /** etcd does not define it, so its clients skip it. {@link OtherStores} has the one before. */
    private static final int FIELD = 1001;

    private WarmUpStatus() {}

    public static void addTo(StatusResponse.Builder status) {
        UnknownFieldSet.Field field = UnknownFieldSet.Field.newBuilder().addVarint(1).build();
        status.mergeUnknownFields(UnknownFieldSet.newBuilder().addField(FIELD, field).build());
    }

    public static boolean isIn(StatusResponse status) {
        return status.getUnknownFields().hasField(FIELD);
    }
}
