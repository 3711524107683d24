package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import org.jspecify.annotations.Nullable;

/**
 * A row of the bucket {@code cluster} that only Plinth reads, and that a log entry overwrites.
 *
 * <p>The entry has the form of an {@link ExtensionChange} with another field, so etcd and Plinth up
 * to 0.5.0 apply it without an effect. A member may therefore lack the row or have an old value: it
 * may have run one of those programs, or have got its snapshot from one.
 *
 * @param name the row's key, which begins with {@code plinth} and has no {@code =}
 */
public record ClusterRow(String name, String value) {
    /** The number of the entry's extra field, which contains {@code NAME=VALUE}. */
    static final int FIELD = ExtensionChange.FIELD + 1;

    /** Checks the name, so that no entry can overwrite one of etcd's rows. */
    public ClusterRow {
        if (!name.startsWith("plinth") || name.contains("=")) {
            throw new IllegalArgumentException("invalid name of a row: " + name);
        }
    }

    /** The stored value of a row; null if there is none. Waits while an entry is applied. */
    public static @Nullable String read(Backend backend, String name) {
        byte[] value = backend.get(SchemaBucket.CLUSTER, name.getBytes(UTF_8));
        return value == null ? null : new String(value, UTF_8);
    }

    /** The row that a log entry writes; null if it writes none. */
    public static @Nullable ClusterRow writtenBy(Entry entry) {
        if (entry.type() != EntryType.NORMAL) {
            return null;
        }
        EntryReader reader = new EntryReader();
        try {
            reader.read(entry.dataArray(), entry.dataOffset(), entry.dataLength());
        } catch (InvalidProtocolBufferException e) {
            // Only a request of the V2 API has another form, and it writes no row.
            return null;
        }
        return reader.clusterRow();
    }

    static ClusterRow parse(ByteString content) throws InvalidProtocolBufferException {
        String[] parts = content.toStringUtf8().split("=", 2);
        if (parts.length < 2 || !parts[0].startsWith("plinth")) {
            throw new InvalidProtocolBufferException("field " + FIELD + " is not a row");
        }
        return new ClusterRow(parts[0], parts[1]);
    }

    /** Builds the log entry that writes this row. Alarms and permissions do not restrict it. */
    public byte[] entry(long requestId) {
        return EntryWriter.encodeExtraField(
                FIELD, ByteString.copyFromUtf8(name + "=" + value), requestId);
    }

    /** Stores the row. Only within an entry. */
    public void writeTo(Backend backend) {
        backend.put(SchemaBucket.CLUSTER, name.getBytes(UTF_8), value.getBytes(UTF_8));
    }
}
