package dev.plinth.server.state.storage;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.server.lifecycle.StartException;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * The member that owns a write-ahead log. It is stored as {@code etcdserverpb.Metadata}, in the
 * first record after the log's CRC record.
 *
 * <pre>
 *  08 member-id 10 cluster-id      tags in hex; both ids are varints, always written
 * </pre>
 */
public record WalMetadata(long memberId, long clusterId) {
    private static final int MEMBER = 1;
    private static final int CLUSTER = 2;

    byte[] encode() {
        byte[] bytes =
                new byte
                        [CodedOutputStream.computeUInt64Size(MEMBER, memberId)
                                + CodedOutputStream.computeUInt64Size(CLUSTER, clusterId)];
        CodedOutputStream out = CodedOutputStream.newInstance(bytes);
        try {
            out.writeUInt64(MEMBER, memberId);
            out.writeUInt64(CLUSTER, clusterId);
        } catch (IOException e) {
            throw new UncheckedIOException("array of the computed size", e);
        }
        return bytes;
    }

    /**
     * Decodes a record.
     *
     * @throws StartException if it is invalid or an id is missing
     */
    public static WalMetadata decode(byte[] bytes) throws StartException {
        long member = 0;
        long cluster = 0;
        try {
            CodedInputStream in = CodedInputStream.newInstance(bytes);
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                switch (WireFormat.getTagFieldNumber(tag)) {
                    case MEMBER -> member = in.readUInt64();
                    case CLUSTER -> cluster = in.readUInt64();
                    default -> in.skipField(tag);
                }
            }
        } catch (IOException e) {
            throw new StartException("wal: malformed metadata record: " + e.getMessage(), e);
        }
        if (member == 0 || cluster == 0) {
            throw new StartException("wal: metadata record without member id or cluster id");
        }
        return new WalMetadata(member, cluster);
    }
}
