package dev.plinth.server.process.hostile;

import static dev.plinth.server.harness.RawConnection.ascii;
import static dev.plinth.server.harness.RawConnection.bytes;

import com.google.protobuf.Descriptors.FieldDescriptor;
import java.io.ByteArrayOutputStream;
import java.util.List;

/** Encodes requests without building messages, so that they can have any size and depth. */
enum RequestFormat {
    /** Its limit is the default of {@code --max-request-bytes}, and the allowance above that. */
    GRPC(2 << 20) {
        @Override
        byte[] text(String text) {
            return delimited(ascii(text));
        }

        @Override
        byte[] message(List<byte[]> fields) {
            return delimited(request(fields));
        }

        @Override
        byte[] request(List<byte[]> fields) {
            return join("", fields, "", "");
        }

        @Override
        byte[] field(FieldDescriptor field, List<byte[]> values) {
            if (field.isPacked()) {
                return bytes(varint(field.getNumber() << 3 | 2), message(values));
            }
            byte[] tag = varint(field.getNumber() << 3 | field.getLiteType().getWireType());
            ByteArrayOutputStream all = new ByteArrayOutputStream();
            for (byte[] value : values) {
                all.writeBytes(tag);
                all.writeBytes(value);
            }
            return all.toByteArray();
        }

        @Override
        byte[] one() {
            return varint(1);
        }
    },
    JSON(4 << 20) {
        // Bytes must be base64, so the text's length must be a multiple of four.
        @Override
        byte[] text(String text) {
            return ascii('"' + text + '"');
        }

        @Override
        byte[] message(List<byte[]> fields) {
            return join("{", fields, ",", "}");
        }

        @Override
        byte[] request(List<byte[]> fields) {
            return message(fields);
        }

        @Override
        byte[] field(FieldDescriptor field, List<byte[]> values) {
            String name = '"' + field.getName() + "\":";
            return field.isRepeated()
                    ? join(name + "[", values, ",", "]")
                    : join(name, values, "," + name, "");
        }

        @Override
        byte[] one() {
            return ascii("1");
        }
    };

    /** The longest request that a member reads, less some room for the fields around a value. */
    final int bytesMax;

    RequestFormat(int wireBytesMax) {
        this.bytesMax = wireBytesMax - 1024;
    }

    /** The value of a field of the type {@code string} or {@code bytes}. */
    abstract byte[] text(String text);

    /** The value of a field that is a message. */
    abstract byte[] message(List<byte[]> fields);

    abstract byte[] request(List<byte[]> fields);

    /** A field with its values. If it is no list, it appears once for each. */
    abstract byte[] field(FieldDescriptor field, List<byte[]> values);

    /** The number 1 as a value. */
    abstract byte[] one();

    static byte[] varint(int number) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int rest = number;
        for (; rest > 127; rest >>>= 7) {
            out.write(rest | 128);
        }
        out.write(rest);
        return out.toByteArray();
    }

    private static byte[] delimited(byte[] content) {
        return bytes(varint(content.length), content);
    }

    private static byte[] join(String start, List<byte[]> parts, String separator, String end) {
        byte[] between = ascii(separator);
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        all.writeBytes(ascii(start));
        for (int i = 0; i < parts.size(); i++) {
            all.write(between, 0, i == 0 ? 0 : between.length);
            all.writeBytes(parts.get(i));
        }
        all.writeBytes(ascii(end));
        return all.toByteArray();
    }
}
