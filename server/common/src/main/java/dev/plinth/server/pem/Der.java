package dev.plinth.server.pem;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;

/**
 * Writes elements of DER (X.690): a tag, a length, and the content.
 *
 * <pre>
 *  tag | length &lt; 0x80                | content
 *  tag | 0x80 + n | length in n bytes  | content
 * </pre>
 *
 * <p>The tag is the number of the type. It also has a bit for elements whose content is made of
 * other elements, which are called constructed.
 */
public final class Der {
    static final int BOOLEAN = 0x01;
    static final int INTEGER = 0x02;
    static final int BIT_STRING = 0x03;
    static final int OCTET_STRING = 0x04;
    static final int OID = 0x06;
    static final int UTF8_STRING = 0x0C;
    static final int UTC_TIME = 0x17;
    static final int GENERALIZED_TIME = 0x18;

    /** The bit of constructed elements. */
    static final int CONSTRUCTED = 0x20;

    static final int SEQUENCE = 0x10 | CONSTRUCTED;
    static final int SET = 0x11 | CONSTRUCTED;

    /** The bit of tags whose meaning depends on the surrounding element. */
    static final int CONTEXT = 0x80;

    private static final DateTimeFormatter SHORT_YEAR =
            DateTimeFormatter.ofPattern("yyMMddHHmmss'Z'").withZone(ZoneOffset.UTC);
    private static final DateTimeFormatter LONG_YEAR =
            DateTimeFormatter.ofPattern("yyyyMMddHHmmss'Z'").withZone(ZoneOffset.UTC);

    /** From this year on, certificates write years with four digits (RFC 5280, 4.1.2.5). */
    private static final int FIRST_LONG_YEAR = 2050;

    private Der() {}

    /** Encodes an element whose content consists of several parts. */
    public static byte[] element(int tag, byte[]... parts) {
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            content.writeBytes(part);
        }
        ByteArrayOutputStream element = new ByteArrayOutputStream();
        element.write(tag);
        writeLength(element, content.size());
        element.writeBytes(content.toByteArray());
        return element.toByteArray();
    }

    private static void writeLength(ByteArrayOutputStream out, int length) {
        if (length < 0x80) {
            out.write(length);
            return;
        }
        byte[] bytes = BigInteger.valueOf(length).toByteArray();
        int skipped = bytes[0] == 0 ? 1 : 0;
        out.write(0x80 + bytes.length - skipped);
        out.write(bytes, skipped, bytes.length - skipped);
    }

    /** Encodes elements as a sequence, in the given order. */
    public static byte[] sequence(byte[]... parts) {
        return element(SEQUENCE, parts);
    }

    /**
     * Encodes elements as a set. DER wants them sorted by their encoded bytes. The caller has to
     * pass them in that order.
     */
    public static byte[] set(byte[]... parts) {
        return element(SET, parts);
    }

    /** Encodes an integer. */
    public static byte[] integer(BigInteger value) {
        return element(INTEGER, value.toByteArray());
    }

    /** Encodes bytes as a bit string. */
    public static byte[] bits(byte[] content) {
        byte[] unusedBits = {0};
        return element(BIT_STRING, unusedBits, content);
    }

    /** Encodes bytes, or a nested element, as an octet string. */
    public static byte[] octets(byte[] content) {
        return element(OCTET_STRING, content);
    }

    /** Encodes {@code true}. Omit {@code false} where it is the default. */
    public static byte[] yes() {
        return element(BOOLEAN, new byte[] {(byte) 0xFF});
    }

    /** Encodes text as UTF-8. */
    public static byte[] text(String value) {
        return element(UTF8_STRING, value.getBytes(UTF_8));
    }

    /** Encodes a time in UTC, to the second, as certificates have it. */
    public static byte[] time(Instant instant) {
        boolean isLong = instant.atZone(ZoneOffset.UTC).getYear() >= FIRST_LONG_YEAR;
        return element(
                isLong ? GENERALIZED_TIME : UTC_TIME,
                (isLong ? LONG_YEAR : SHORT_YEAR).format(instant).getBytes(US_ASCII));
    }

    /**
     * Encodes an element that has a number instead of a type, such as {@code [3]} in the definition
     * of a certificate.
     *
     * @param isConstructed whether the parts are elements, not plain bytes
     */
    public static byte[] tagged(int number, boolean isConstructed, byte[]... parts) {
        return element(CONTEXT | (isConstructed ? CONSTRUCTED : 0) | number, parts);
    }

    /**
     * Encodes an object identifier such as {@code 2.5.4.3}. The format combines the first two
     * numbers, a and b, into one: 40a + b.
     */
    public static byte[] oid(String dotted) {
        String[] arcs = dotted.split("\\.", -1);
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        writeArc(content, 40 * Integer.parseInt(arcs[0]) + Integer.parseInt(arcs[1]));
        for (int i = 2; i < arcs.length; i++) {
            writeArc(content, Integer.parseInt(arcs[i]));
        }
        return element(OID, content.toByteArray());
    }

    /**
     * Writes a number with seven bits per byte. The highest bit is set in all bytes except the
     * last.
     */
    private static void writeArc(ByteArrayOutputStream out, int arc) {
        int shift = 0;
        while (arc >> shift > 0x7F) {
            shift += 7;
        }
        for (; shift > 0; shift -= 7) {
            out.write(((arc >> shift) & 0x7F) | 0x80);
        }
        out.write(arc & 0x7F);
    }
}
