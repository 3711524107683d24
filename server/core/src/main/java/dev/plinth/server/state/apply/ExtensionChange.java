package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.state.result.RefusedException;

/**
 * Applies a change to an extension's own replicated state, such as the catalog of keyspaces. Alarms
 * and permissions do not restrict it.
 *
 * <p>Its entry asks for the list of alarms, and has the change in one more field. So etcd and
 * earlier releases apply it without any effect. That field is next to the request, and the bytes of
 * a client are always inside the request. So no client can make such an entry.
 */
public interface ExtensionChange {
    /** Far from the numbers that etcd uses in {@code InternalRaftRequest}. */
    int FIELD = 0x504c;

    /** Runs on the apply loop, within the entry. */
    void apply(ByteString content) throws RefusedException;

    /** Builds the log entry that carries such a change. */
    static byte[] entry(long requestId, ByteString content) {
        UnknownFieldSet.Field field =
                UnknownFieldSet.Field.newBuilder().addLengthDelimited(content).build();
        ByteString added =
                UnknownFieldSet.newBuilder().addField(FIELD, field).build().toByteString();
        byte[] request =
                EntryWriter.encode(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.getDefaultInstance(),
                        RequestHeader.newBuilder().setID(requestId).build());
        // Earlier releases take the last field that they find for the request.
        return added.concat(ByteString.copyFrom(request)).toByteArray();
    }
}
