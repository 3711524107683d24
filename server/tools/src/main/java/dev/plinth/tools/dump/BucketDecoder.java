package dev.plinth.tools.dump;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.api.leasepb.Lease;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.GoText;
import dev.plinth.tools.decode.KubernetesValue;
import dev.plinth.tools.decode.UndecodableException;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Formats the entries of the buckets in etcd's database as text, for {@code plinth dump-db}. */
final class BucketDecoder {
    private static final int REVISION_BYTES = 17;
    private static final int TOMBSTONE_BYTES = 18;
    private static final byte TOMBSTONE = 't';
    private static final Set<String> META_KEYS_WITH_NUMBER = Set.of("consistent_index", "term");
    private static final Set<String> META_KEYS_WITH_REVISION =
            Set.of("scheduledCompactRev", "finishedCompactRev");

    private static final Pattern LINE_BREAK_AND_INDENT = Pattern.compile("\\n *");

    private BucketDecoder() {}

    /**
     * A revision, as stored in the keys of the bucket {@code key} and in some values of {@code
     * meta}: 8 bytes for {@code main}, an underscore, and 8 bytes for {@code sub}. A tombstone,
     * which marks a deletion, has a further byte {@code t}.
     */
    record RevisionBytes(long main, long sub, boolean tombstone) {
        static RevisionBytes of(byte[] bytes) throws InvalidProtocolBufferException {
            boolean hasValidLength =
                    bytes.length == REVISION_BYTES || bytes.length == TOMBSTONE_BYTES;
            if (!hasValidLength || bytes[8] != '_') {
                throw new InvalidProtocolBufferException("no revision: " + GoText.quote(bytes));
            }
            ByteBuffer buffer = ByteBuffer.wrap(bytes);
            boolean tombstone =
                    bytes.length == TOMBSTONE_BYTES && bytes[REVISION_BYTES] == TOMBSTONE;
            return new RevisionBytes(buffer.getLong(0), buffer.getLong(9), tombstone);
        }
    }

    /**
     * Formats an entry as one line.
     *
     * @throws InvalidProtocolBufferException if the entry is not of the kind that the bucket should
     *     contain
     */
    static String text(String bucket, byte[] key, byte[] value)
            throws InvalidProtocolBufferException {
        return switch (bucket) {
            case "key" -> keyBucketEntry(key, value);
            case "lease" -> lease(value);
            case "auth" -> auth(key, value);
            case "authRoles" -> role(value);
            case "authUsers" -> user(value);
            case "meta" -> meta(key, value);
            default -> undecoded(key, value);
        };
    }

    static String undecoded(byte[] key, byte[] value) {
        return "key=" + GoText.quote(key) + ", value=" + GoText.quote(value);
    }

    private static String keyBucketEntry(byte[] key, byte[] value)
            throws InvalidProtocolBufferException {
        RevisionBytes revision = RevisionBytes.of(key);
        KeyValue stored = KeyValue.parseFrom(value);
        return String.format(
                Locale.ROOT,
                "rev={Revision:{Main:%d Sub:%d} tombstone:%b}, value=[key %s | val %s | created %d | mod %d | ver %d]",
                revision.main,
                revision.sub,
                revision.tombstone,
                GoText.quote(stored.getKey().toByteArray()),
                valueText(stored.getValue().toByteArray()),
                stored.getCreateRevision(),
                stored.getModRevision(),
                stored.getVersion());
    }

    /** Formats binary Kubernetes objects as one line of JSON, and quotes everything else. */
    private static String valueText(byte[] value) {
        if (KubernetesValue.isBinary(value)) {
            try {
                return LINE_BREAK_AND_INDENT.matcher(KubernetesValue.toJson(value)).replaceAll("");
            } catch (UndecodableException _) {
                // It only starts like a Kubernetes object.
            }
        }
        return GoText.quote(value);
    }

    private static String lease(byte[] value) throws InvalidProtocolBufferException {
        Lease lease = Lease.parseFrom(value);
        return String.format(
                Locale.ROOT,
                "lease ID=%016x, TTL=%ds, remaining TTL=%ds",
                lease.getID(),
                lease.getTTL(),
                lease.getRemainingTTL());
    }

    private static String auth(byte[] key, byte[] value) {
        boolean isRevision = new String(key, UTF_8).equals("authRevision");
        return entry(key, isRevision ? number(value) : byteList(value));
    }

    private static String role(byte[] value) throws InvalidProtocolBufferException {
        Role role = Role.parseFrom(value);
        return "role="
                + GoText.quote(role.getName().toByteArray())
                + role.getKeyPermissionList().stream()
                        .map(CompactText::of)
                        .collect(Collectors.joining(" ", ", keyPermission=[", "]"));
    }

    private static String user(byte[] value) throws InvalidProtocolBufferException {
        User user = User.parseFrom(value);
        return "user="
                + GoText.quote(user.getName().toByteArray())
                + user.getRolesList().stream()
                        .map(GoText::quote)
                        .collect(Collectors.joining(" ", ", roles=[", "]"))
                + ", option="
                + (user.hasOptions() ? CompactText.of(user.getOptions()) : "<nil>");
    }

    private static String meta(byte[] key, byte[] value) throws InvalidProtocolBufferException {
        String name = new String(key, UTF_8);
        if (META_KEYS_WITH_REVISION.contains(name)) {
            RevisionBytes revision = RevisionBytes.of(value);
            return entry(key, "{" + revision.main + " " + revision.sub + "}");
        }
        return entry(key, META_KEYS_WITH_NUMBER.contains(name) ? number(value) : byteList(value));
    }

    private static String entry(byte[] key, String value) {
        return "key=" + GoText.quote(key) + ", value=" + value;
    }

    private static String number(byte[] value) {
        return value.length == Long.BYTES
                ? Long.toUnsignedString(ByteBuffer.wrap(value).getLong())
                : byteList(value);
    }

    /** The bytes as decimal numbers, as Go prints them: {@code [1 2 3]}. */
    private static String byteList(byte[] value) {
        return IntStream.range(0, value.length)
                .mapToObj(i -> Integer.toString(value[i] & 0xFF))
                .collect(Collectors.joining(" ", "[", "]"));
    }
}
