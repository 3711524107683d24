package dev.plinth.server.clients.call;

import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.replication.member.DiskStatus;
import java.util.List;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells the main store about the keyspaces on the same member, so that its health checks and its
 * status can report them. The keyspaces' module supplies the functions. In a keyspace itself, the
 * counts are 0. Thread-safe.
 */
public final class OtherStores {
    /**
     * The field of {@code StatusResponse} with the number of keyspaces. etcd does not define it, so
     * its clients skip it.
     */
    private static final int COUNT_FIELD = 1000;

    /** What the logs of the keyspaces show about the member's disk. No method blocks. */
    public interface Logs {
        /** Returns a message if the disk hangs; otherwise null. */
        @Nullable String stallReason();

        /**
         * Whether the disk hangs, and a store that has noticed it cannot hide that from clients.
         */
        default boolean stopsWrites() {
            return stallReason() != null;
        }

        /** The status of each keyspace whose entries are overdue at the disk. */
        default List<DiskStatus> stalled() {
            return List.of();
        }

        /** The largest {@link DiskStatus#hungReadNanos} of any store. */
        default long hungReadNanos() {
            return 0;
        }
    }

    private volatile IntSupplier count = () -> 0;
    private volatile IntSupplier refusingCount = () -> 0;
    private volatile Logs logs = () -> null;

    /** The suppliers must not block. */
    public void setCountSuppliers(IntSupplier all, IntSupplier refusing) {
        count = all;
        refusingCount = refusing;
    }

    /** The number of keyspaces that are not deleted. */
    public int count() {
        return count.getAsInt();
    }

    /** The number of keyspaces that refuse calls on this member. */
    public int refusingCount() {
        return refusingCount.getAsInt();
    }

    public void setLogs(Logs newLogs) {
        logs = newLogs;
    }

    public Logs logs() {
        return logs;
    }

    /** Writes the number of keyspaces into a status, unless it is 0. */
    public void addTo(StatusResponse.Builder status) {
        int keyspaces = count();
        if (keyspaces > 0) {
            UnknownFieldSet.Field field =
                    UnknownFieldSet.Field.newBuilder().addVarint(keyspaces).build();
            status.setUnknownFields(
                    UnknownFieldSet.newBuilder().addField(COUNT_FIELD, field).build());
        }
    }

    /**
     * The number of keyspaces in a status; 0 if the status comes from etcd, from a keyspace, or
     * from a cluster without keyspaces.
     */
    public static long countIn(StatusResponse status) {
        List<Long> values = status.getUnknownFields().getField(COUNT_FIELD).getVarintList();
        return values.isEmpty() ? 0 : values.getLast();
    }
}
