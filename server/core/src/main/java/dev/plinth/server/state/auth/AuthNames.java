package dev.plinth.server.state.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.authpb.User;
import dev.plinth.pagestore.Bucket;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.util.Collection;
import java.util.List;

/**
 * Encodes and decodes the names of users and roles, which need not be valid UTF-8. etcd 3.5 and 3.6
 * accept any bytes as the name of a user or role and write them to the log, so a Plinth member in
 * the same cluster must store the same bytes.
 *
 * <p>As a {@code String}, such a name has an <em>escape</em> for each byte that is not part of a
 * character: a lone low surrogate from U+DC80 to U+DCFF. No valid text contains these, so different
 * names stay different.
 */
public final class AuthNames {
    /** Names are stored as keys in the database, so they have the same limit. */
    private static final int NAME_BYTES_MAX = Bucket.KEY_BYTES_MAX;

    private static final char REPLACEMENT = '\uFFFD';

    /** The escape for a byte from 0x80 to 0xFF is this number plus the byte. */
    private static final int ESCAPE_BASE = 0xDC00;

    private static final int ESCAPE_MIN = ESCAPE_BASE + 0x80;
    private static final int ESCAPE_MAX = ESCAPE_BASE + 0xFF;

    private AuthNames() {}

    /**
     * Refuses a name that the database cannot store. All members must decide alike, so this only
     * depends on the name.
     */
    public static void checkLength(String name) throws RefusedException {
        if (encode(name).length > NAME_BYTES_MAX) {
            throw RefusedException.of(EtcdError.NAME_TOO_LONG);
        }
    }

    /** Decodes a name from UTF-8, with an escape for each invalid byte. */
    public static String decode(byte[] array, int offset, int length) {
        String text = new String(array, offset, length, UTF_8);
        return text.indexOf(REPLACEMENT) < 0
                ? text
                : decodeEscaping(ByteBuffer.wrap(array, offset, length));
    }

    private static String decodeEscaping(ByteBuffer in) {
        CharsetDecoder decoder = UTF_8.newDecoder();
        // No byte becomes more than one character.
        CharBuffer out = CharBuffer.allocate(in.remaining());
        for (CoderResult result = decoder.decode(in, out, true);
                result.isError();
                result = decoder.decode(in, out, true)) {
            for (int i = 0; i < result.length(); i++) {
                out.put((char) (ESCAPE_BASE + (in.get() & 0xFF)));
            }
            decoder.reset();
        }
        return out.flip().toString();
    }

    /** Returns the original bytes of a name: the reverse of {@link #decode}. */
    static byte[] encode(String name) {
        if (hasNoEscapes(name)) {
            return name.getBytes(UTF_8);
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream(name.length());
        name.codePoints()
                .forEach(point -> {
                    if (isEscape(point)) {
                        out.write(point - ESCAPE_BASE);
                    } else {
                        out.writeBytes(Character.toString(point).getBytes(UTF_8));
                    }
                });
        return out.toByteArray();
    }

    /** The name's original bytes, as a {@code ByteString}. */
    static ByteString bytes(String name) {
        return ByteString.copyFrom(encode(name));
    }

    /**
     * The name with its invalid bytes replaced by U+FFFD, for people and for protobuf strings,
     * which must be valid UTF-8.
     */
    public static String readable(String name) {
        return hasNoEscapes(name) ? name : new String(encode(name), UTF_8);
    }

    /** Makes each name in a list readable. */
    static List<String> readable(Collection<String> names) {
        return names.stream().map(AuthNames::readable).toList();
    }

    private static boolean hasNoEscapes(String name) {
        return name.codePoints().noneMatch(AuthNames::isEscape);
    }

    private static boolean isEscape(int point) {
        return point >= ESCAPE_MIN && point <= ESCAPE_MAX;
    }

    static byte[] encode(User user) {
        if (user.getRolesList().stream().allMatch(AuthNames::hasNoEscapes)) {
            return user.toByteArray();
        }
        // A string field would replace the bytes that are not UTF-8. So write the roles as raw
        // bytes, in an unknown field with the same number.
        UnknownFieldSet.Field.Builder roles = UnknownFieldSet.Field.newBuilder();
        user.getRolesList().forEach(role -> roles.addLengthDelimited(bytes(role)));
        return user.toBuilder()
                .clearRoles()
                .setUnknownFields(
                        UnknownFieldSet.newBuilder()
                                .addField(User.ROLES_FIELD_NUMBER, roles.build())
                                .build())
                .build()
                .toByteArray();
    }

    /**
     * Decodes a message whose strings need not be valid UTF-8.
     *
     * @param prototype any message of the wanted type
     */
    @SuppressWarnings("unchecked") // The builder of a T builds a T.
    public static <T extends Message> T parse(T prototype, ByteString data)
            throws InvalidProtocolBufferException {
        try {
            return (T) prototype.newBuilderForType().mergeFrom(data).build();
        } catch (InvalidProtocolBufferException _) {
            return (T) parseEscaping(prototype.newBuilderForType(), data);
        }
    }

    /**
     * Parses a message that protobuf has rejected. It decodes the strings and nested messages
     * itself, and leaves the other fields to protobuf.
     */
    private static Message parseEscaping(Message.Builder message, ByteString data)
            throws InvalidProtocolBufferException {
        UnknownFieldSet fields = UnknownFieldSet.parseFrom(data);
        UnknownFieldSet.Builder others = fields.toBuilder();
        for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
            boolean isString = field.getType() == FieldDescriptor.Type.STRING;
            if (!isString && field.getType() != FieldDescriptor.Type.MESSAGE) {
                continue;
            }
            others.clearField(field.getNumber());
            for (ByteString value : fields.getField(field.getNumber()).getLengthDelimitedList()) {
                Object decoded =
                        isString
                                ? decode(value.toByteArray(), 0, value.size())
                                : parseEscaping(message.newBuilderForField(field), value);
                if (field.isRepeated()) {
                    message.addRepeatedField(field, decoded);
                } else {
                    message.setField(field, decoded);
                }
            }
        }
        return message.mergeFrom(others.build().toByteString()).build();
    }
}
