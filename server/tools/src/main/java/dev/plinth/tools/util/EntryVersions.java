package dev.plinth.tools.util;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.versionpb.VersionProto;
import dev.plinth.mvcc.backend.StorageVersion;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.tools.text.WorkProgress;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * Finds the oldest etcd release that knows all requests in a write-ahead log, for {@code plinth
 * util migrate}. etcd's {@code .proto} files mark each message, field and enum value with the
 * release that introduced it.
 */
final class EntryVersions {
    /** The release of everything that has no mark. */
    private static final StorageVersion UNMARKED = new StorageVersion(3, 0);

    private EntryVersions() {}

    /**
     * Returns the oldest release that can read the log in a folder. That is the highest mark of
     * anything in the log.
     *
     * @param progress shows the number of entries read
     */
    static StorageVersion requiredByLog(Disk disk, Path folder, WorkProgress progress)
            throws IOException {
        StorageVersion required = UNMARKED;
        List<LogEntry> entries = MemberLog.read(disk, folder).entries();
        long done = 0;
        for (LogEntry logged : entries) {
            progress.update(++done, entries.size());
            try {
                Entry entry = Entry.decode(logged.bytes(), 0, logged.bytes().length);
                if (entry.type() == EntryType.NORMAL && entry.data().length() > 0) {
                    InternalRaftRequest request =
                            InternalRaftRequest.parseFrom(entry.data().toArray());
                    required = max(required, requiredByMessage(request));
                }
            } catch (RaftDecodeException | InvalidProtocolBufferException e) {
                throw new IOException(
                        folder + ": entry " + logged.index() + ": " + e.getMessage(), e);
            }
        }
        return required;
    }

    private static StorageVersion requiredByMessage(Message message) {
        StorageVersion required =
                parse(
                        message.getDescriptorForType()
                                .getOptions()
                                .getExtension(VersionProto.etcdVersionMsg));
        for (Map.Entry<FieldDescriptor, Object> field : message.getAllFields().entrySet()) {
            required =
                    max(
                            required,
                            parse(
                                    field.getKey()
                                            .getOptions()
                                            .getExtension(VersionProto.etcdVersionField)));
            List<?> values =
                    field.getValue() instanceof List<?> list ? list : List.of(field.getValue());
            for (Object value : values) {
                required = max(required, requiredByValue(value));
            }
        }
        return required;
    }

    private static StorageVersion requiredByValue(Object value) {
        return switch (value) {
            case Message inner -> requiredByMessage(inner);
            case EnumValueDescriptor constant ->
                    max(
                            parse(
                                    constant.getType()
                                            .getOptions()
                                            .getExtension(VersionProto.etcdVersionEnum)),
                            parse(
                                    constant.getOptions()
                                            .getExtension(VersionProto.etcdVersionEnumValue)));
            default -> UNMARKED;
        };
    }

    private static StorageVersion parse(String mark) {
        int dot = mark.indexOf('.');
        return dot < 0
                ? UNMARKED
                : new StorageVersion(
                        Integer.parseInt(mark.substring(0, dot)),
                        Integer.parseInt(mark.substring(dot + 1)));
    }

    private static StorageVersion max(StorageVersion left, StorageVersion right) {
        return left.compareTo(right) >= 0 ? left : right;
    }
}
