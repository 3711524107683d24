package dev.plinth.server.clients.call;

import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.StatusResponse;
import java.util.List;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The keyspaces beside a main store, so that its probes and its status can say what they leave out.
 * A keyspace itself has none. Any thread.
 */
public final class OtherStores {
    /** A field of the status that etcd does not define, so its clients skip it. */
    private static final int COUNT_FIELD = 1000;

    private volatile IntSupplier count = () -> 0;
    private volatile IntSupplier troubled = () -> 0;
    private volatile Supplier<@Nullable String> diskStall = () -> null;

    /** Sets what answers {@link #count} and {@link #troubled}. Neither may block. */
    public void countWith(IntSupplier all, IntSupplier inTrouble) {
        count = all;
        troubled = inTrouble;
    }

    /** The keyspaces that are not deleted. */
    public int count() {
        return count.getAsInt();
    }

    /** Those of them that refuse calls on this member. */
    public int troubled() {
        return troubled.getAsInt();
    }

    /** Sets what answers {@link #diskStall}. It may not block. */
    public void watchDiskWith(Supplier<@Nullable String> complaint) {
        diskStall = complaint;
    }

    /** Why their writes show that the member's disk hangs; null if they do not. */
    public @Nullable String diskStall() {
        return diskStall.get();
    }

    /** Adds the count to a status, unless it is 0. */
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
     * The count in a status; 0 if it comes from etcd, from a keyspace, or from a cluster without.
     */
    public static long countIn(StatusResponse status) {
        List<Long> values = status.getUnknownFields().getField(COUNT_FIELD).getVarintList();
        return values.isEmpty() ? 0 : values.getLast();
    }
}
