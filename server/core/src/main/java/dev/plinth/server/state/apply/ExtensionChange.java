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
 * <p>The log entry for such a change looks like a request for the list of alarms, so etcd and
 * earlier releases of Plinth apply it without any effect. The change is in an extra field of the
 * enclosing {@code InternalRaftRequest}. No client can forge such an entry, because a client's
 * bytes only go into the nested request.
 */
public interface ExtensionChange {
    /**
     * The number of the extra field. It is far from the numbers that etcd uses in {@code
     * InternalRaftRequest}.
     */
    int FIELD = 0x504c;

    /** Applies the change. The apply loop calls this while it applies the entry. */
    void apply(ByteString content) throws RefusedException;

    /** Builds the log entry that carries such a change. */
    static byte[] entry(long requestId, ByteString content) {
        UnknownFieldSet.Field field =
                UnknownFieldSet.Field.newBuilder().addLengthDelimited(content).build();
        ByteString extraField =
                UnknownFieldSet.newBuilder().addField(FIELD, field).build().toByteString();
        byte[] request =
                EntryWriter.encode(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.getDefaultInstance(),
                        RequestHeader.newBuilder().setID(requestId).build());
        // The extra field comes first, because earlier releases treat the last field that they find
        // as the request.
        return extraField.concat(ByteString.copyFrom(request)).toByteArray();
    }
}
