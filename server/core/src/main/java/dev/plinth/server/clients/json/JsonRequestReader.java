package dev.plinth.server.clients.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.WireFormat;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.List;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Converts a JSON request of the gateway to its protobuf encoding, in one pass. It builds neither a
 * tree nor a message, so its memory depends only on the length of the document. The services then
 * check and decode the result like a request over gRPC.
 *
 * <p>Like etcd, it refuses a field that appears twice, and a value of the wrong JSON type. Unknown
 * fields may contain anything, and unknown names of constants are ignored.
 *
 * <p>The gateway of etcd 3.5 is more <em>lenient</em>. If a field appears twice under one name, the
 * last value counts. If it appears under both its schema name and its lowerCamelCase name, the
 * latter wins. If several alternatives of a {@code oneof} appear, the last one in the schema wins.
 * Bytes may be an array of numbers, and {@code null} stands for an empty request or element.
 */
final class JsonRequestReader {
    /** The most digits of a number of 64 bits. */
    private static final int DIGITS_MAX = 20;

    private final JsonTokens in;
    private final EncodedRequest out;
    private final BooleanSupplier isLenient;

    private JsonRequestReader(byte[] document, int bytesMax, BooleanSupplier isLenient) {
        this.in = new JsonTokens(document);
        this.out = new EncodedRequest(bytesMax);
        this.isLenient = isLenient;
    }

    /**
     * Returns the encoding of a document.
     *
     * @param document from a {@link JsonSplitter}, which has limited its depth
     * @param bytesMax a longer encoding is refused
     * @param isLenient asked only about a document that the strict rules refuse
     */
    static ByteString read(
            byte[] document, Descriptor type, int bytesMax, BooleanSupplier isLenient)
            throws JsonSyntaxException {
        JsonRequestReader reader = new JsonRequestReader(document, bytesMax, isLenient);
        if (!reader.tryConsumeLenientNull()) {
            reader.readMessage(type);
        }
        return reader.out.finish();
    }

    private boolean tryConsumeLenientNull() {
        return in.peek() == 'n' && isLenient.getAsBoolean() && in.tryConsumeNull();
    }

    /** Writes the fields in the order of the schema, so that usual writes count as simple. */
    private void readMessage(Descriptor type) throws JsonSyntaxException {
        if (!in.tryConsume('{')) {
            throw new JsonSyntaxException("proto: expected an object for " + type.getFullName());
        }
        // A document can have a million empty objects, so they must cost next to nothing.
        if (in.tryConsume('}')) {
            return;
        }
        List<FieldDescriptor> fields = type.getFields();
        int messageStart = out.size();
        // Where the encoding of each field is, by the field's index.
        int[] starts = new int[fields.size()];
        int[] ends = new int[fields.size()];
        // One bit for each field's index.
        long seen = 0;
        long seenInCamelCase = 0;
        boolean isInOrder = true;
        while (in.nextItem()) {
            String name = in.readWord();
            var _ = in.tryConsume(':');
            FieldDescriptor field = findField(fields, name);
            if (field == null) {
                in.skipValue();
                continue;
            }
            int index = field.getIndex();
            long bit = 1L << index;
            boolean isCamelCase = name.equals(field.getJsonName());
            if ((seen & bit) != 0 && !isLenient.getAsBoolean()) {
                throw new JsonSyntaxException("proto: duplicate field \"" + name + "\"");
            }
            if ((seenInCamelCase & bit) != 0 && !isCamelCase) {
                in.skipValue();
                continue;
            }
            isInOrder &= bit > seen;
            seen |= bit;
            seenInCamelCase |= isCamelCase ? bit : 0;
            starts[index] = out.size();
            readField(field);
            ends[index] = out.size();
        }
        for (OneofDescriptor choice : type.getOneofs()) {
            isInOrder &= !dropAllButLast(choice, starts, ends);
        }
        if (!isInOrder) {
            out.rearrange(messageStart, starts, ends);
        }
    }

    private static @Nullable FieldDescriptor findField(List<FieldDescriptor> fields, String name) {
        for (FieldDescriptor field : fields) {
            if (field.getName().equals(name) || field.getJsonName().equals(name)) {
                return field;
            }
        }
        return null;
    }

    /** Leaves one alternative of a {@code oneof}. Returns whether there were more. */
    private boolean dropAllButLast(OneofDescriptor choice, int[] starts, int[] ends)
            throws JsonSyntaxException {
        int given = 0;
        for (int i = choice.getFieldCount() - 1; i >= 0; i--) {
            int index = choice.getField(i).getIndex();
            if (ends[index] > starts[index] && ++given > 1) {
                ends[index] = starts[index];
            }
        }
        if (given > 1 && !isLenient.getAsBoolean()) {
            throw new JsonSyntaxException(
                    "proto: oneof " + choice.getFullName() + " is already set");
        }
        return given > 1;
    }

    private void readField(FieldDescriptor field) throws JsonSyntaxException {
        if (in.tryConsumeNull()) {
            return;
        }
        if (!field.isRepeated()) {
            readValue(field, /* isEmpty= */ false);
            return;
        }
        if (!in.tryConsume('[')) {
            throw invalidValue(field);
        }
        int fieldStart = out.size();
        int contentStart = field.isPacked() ? out.beginDelimited(field.getNumber()) : fieldStart;
        while (in.nextItem()) {
            readValue(field, tryConsumeLenientNull());
        }
        if (out.size() == contentStart) {
            out.truncate(fieldStart);
        } else if (field.isPacked()) {
            out.endDelimited(contentStart);
        }
    }

    /**
     * @param isEmpty whether to write an empty value, without reading anything
     */
    private void readValue(FieldDescriptor field, boolean isEmpty) throws JsonSyntaxException {
        switch (field.getType()) {
            case MESSAGE -> {
                int contentStart = out.beginDelimited(field.getNumber());
                if (!isEmpty) {
                    readMessage(field.getMessageType());
                }
                out.endDelimited(contentStart);
            }
            case BYTES, STRING -> {
                ByteString value = isEmpty ? ByteString.EMPTY : readText(field);
                if (!value.isEmpty() || !omitsZero(field)) {
                    out.putDelimited(field.getNumber(), value);
                }
            }
            case BOOL -> putNumber(field, !isEmpty && readBool(field) ? 1 : 0);
            case INT64, UINT64 -> putNumber(field, isEmpty ? 0 : readInteger(field));
            case ENUM -> {
                Integer number = isEmpty ? Integer.valueOf(0) : readEnum(field);
                if (number != null) {
                    putNumber(field, number);
                }
            }
            default ->
                    throw new IllegalArgumentException("no JSON form for " + field.getFullName());
        }
    }

    private static boolean omitsZero(FieldDescriptor field) {
        return !field.isRepeated() && !field.hasPresence();
    }

    private void putNumber(FieldDescriptor field, long number) throws JsonSyntaxException {
        if (number == 0 && omitsZero(field)) {
            return;
        }
        if (!field.isPacked()) {
            out.putTag(field.getNumber(), WireFormat.WIRETYPE_VARINT);
        }
        out.putVarint(number);
    }

    private ByteString readText(FieldDescriptor field) throws JsonSyntaxException {
        boolean isBytes = field.getType() == FieldDescriptor.Type.BYTES;
        ByteString value = null;
        if (in.peek() == '"') {
            value = isBytes ? in.readBase64() : in.readString();
        } else if (isBytes && isLenient.getAsBoolean() && in.tryConsume('[')) {
            value = readByteNumbers(field);
        }
        if (value == null) {
            throw invalidValue(field);
        }
        return value;
    }

    private ByteString readByteNumbers(FieldDescriptor field) throws JsonSyntaxException {
        ByteString.Output bytes = ByteString.newOutput();
        while (in.nextItem()) {
            String digits = in.isAtNumber() ? in.readWord() : "";
            boolean isSmall =
                    !digits.isEmpty()
                            && digits.length() <= 3
                            && digits.chars().allMatch(Character::isDigit);
            if (!isSmall || Integer.parseInt(digits) > 255) {
                throw invalidValue(field);
            }
            bytes.write(Integer.parseInt(digits));
        }
        return bytes.toByteString();
    }

    private boolean readBool(FieldDescriptor field) throws JsonSyntaxException {
        byte first = in.peek();
        if (first != 't' && first != 'f') {
            throw invalidValue(field);
        }
        in.skipValue();
        return first == 't';
    }

    private String readWord(FieldDescriptor field) throws JsonSyntaxException {
        if (in.peek() != '"' && !in.isAtNumber()) {
            throw invalidValue(field);
        }
        return in.readWord();
    }

    private long readInteger(FieldDescriptor field) throws JsonSyntaxException {
        Long number = parseInteger(readWord(field), field.getType() == FieldDescriptor.Type.UINT64);
        if (number == null) {
            throw invalidValue(field);
        }
        return number;
    }

    /** Returns the number of a constant; null for an unknown name. */
    private @Nullable Integer readEnum(FieldDescriptor field) throws JsonSyntaxException {
        boolean isQuoted = in.peek() == '"';
        String word = readWord(field);
        EnumValueDescriptor constant = isQuoted ? field.getEnumType().findValueByName(word) : null;
        if (constant != null) {
            return constant.getNumber();
        }
        // A name is not parsed, because an exception for each of a million would take seconds.
        boolean isName = word.isEmpty() || Character.isLetter(word.charAt(0));
        if (isQuoted && isName) {
            return null;
        }
        Long number = parseInteger(word, /* isUnsigned= */ false);
        if (number == null || number != number.intValue()) {
            throw invalidValue(field);
        }
        return number.intValue();
    }

    /** Parses a whole number, also in a form such as {@code 1e3}. Returns null if it is none. */
    private static @Nullable Long parseInteger(String word, boolean isUnsigned) {
        try {
            BigDecimal number = new BigDecimal(word);
            if (number.signum() == 0) {
                return 0L;
            }
            // Check the size first, because a short exponent can stand for a billion digits.
            long digits = (long) number.precision() - number.scale();
            if (digits < 1 || digits > DIGITS_MAX) {
                return null;
            }
            if (!isUnsigned) {
                return number.longValueExact();
            }
            BigInteger whole = number.toBigIntegerExact();
            return whole.signum() > 0 && whole.bitLength() <= Long.SIZE ? whole.longValue() : null;
        } catch (NumberFormatException | ArithmeticException _) {
            return null;
        }
    }

    private static JsonSyntaxException invalidValue(FieldDescriptor field) {
        return new JsonSyntaxException(
                "proto: invalid value for %s field %s"
                        .formatted(
                                field.getType().name().toLowerCase(Locale.ROOT), field.getName()));
    }
}
