package dev.plinth.tools.direct;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import java.io.ByteArrayOutputStream;
import java.net.ProtocolException;
import java.util.HashMap;
import java.util.Map;

/** Encodes and decodes the HTTP/2 header blocks (HPACK) of one {@link DirectConnection}. */
final class HeaderCodec {
    /** The largest value of HPACK's 7-bit length. It means that more bytes of the length follow. */
    private static final int SEVEN_BITS_MAX = 0x7F;

    // The argument turns off the validation of headers.
    private final DefaultHttp2HeadersDecoder decoder = new DefaultHttp2HeadersDecoder(false);

    /** Writes each header as two plain strings, which needs no tables. */
    static byte[] encode(Map<String, String> headers) {
        ByteArrayOutputStream block = new ByteArrayOutputStream();
        for (Map.Entry<String, String> header : headers.entrySet()) {
            // In HPACK, 0 announces a literal name and a literal value, without indexing.
            block.write(0);
            write(block, header.getKey());
            write(block, header.getValue());
        }
        return block.toByteArray();
    }

    /** Writes a string with its length as an HPACK integer, without Huffman coding. */
    private static void write(ByteArrayOutputStream block, String text) {
        block.write(Math.min(text.length(), SEVEN_BITS_MAX));
        // What remains of the length follows in groups of 7 bits, the lowest first. Each byte but
        // the last has its top bit set. After the last byte, rest becomes -1, which ends the loop.
        for (int rest = text.length() - SEVEN_BITS_MAX;
                rest >= 0;
                rest = rest > SEVEN_BITS_MAX ? rest >> 7 : -1) {
            block.write(rest > SEVEN_BITS_MAX ? rest | 0x80 : rest);
        }
        block.writeBytes(text.getBytes(US_ASCII));
    }

    Map<String, String> decode(byte[] block) throws ProtocolException {
        Map<String, String> headers = new HashMap<>();
        try {
            // Netty needs the stream ID only for its errors, so 1 will do.
            for (var header : decoder.decodeHeaders(1, Unpooled.wrappedBuffer(block))) {
                headers.put(header.getKey().toString(), header.getValue().toString());
            }
        } catch (Http2Exception e) {
            throw new ProtocolException(e.getMessage());
        }
        return headers;
    }
}
