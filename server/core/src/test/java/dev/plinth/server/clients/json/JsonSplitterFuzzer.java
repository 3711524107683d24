package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.TxnRequest;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;

/**
 * The splitter must find the same in a body however it arrives, and pass on only whole documents.
 * Both readers must find the same request in those.
 */
public final class JsonSplitterFuzzer {
    private static final int DOCUMENT_BYTES_MAX = 1500;

    private JsonSplitterFuzzer() {}

    private record Split(List<String> documents, String error) {}

    public static void play(byte[] body, int pieceBytes) {
        Split whole = split(body, body.length);
        assertThat(split(body, pieceBytes)).isEqualTo(whole);
        for (String document : whole.documents()) {
            byte[] bytes = document.getBytes(UTF_8);
            assertThat(bytes.length).isLessThanOrEqualTo(DOCUMENT_BYTES_MAX);
            assertThat(split(bytes, bytes.length)).isEqualTo(new Split(List.of(document), ""));
            var _ = compareReaders(document, TxnRequest.getDefaultInstance());
            // The splitter leaves numbers to the parser.
            if (document.chars().noneMatch(c -> c == '-' || (c >= '0' && c <= '9'))) {
                requireStrictJson(document);
            }
        }
    }

    /** Returns how many documents of a body the quick reader has read. */
    static int compareReaders(String body, Message prototype) {
        byte[] bytes = body.getBytes(UTF_8);
        int read = 0;
        for (String document : split(bytes, bytes.length, Integer.MAX_VALUE).documents()) {
            Message usual = FastRequestReader.read(document.getBytes(UTF_8), prototype);
            if (usual != null) {
                read++;
                try {
                    assertThat(usual)
                            .as(document)
                            .isEqualTo(JsonMapping.parseWithProtobuf(document, prototype));
                } catch (JsonSyntaxException e) {
                    throw new AssertionError("only the library refuses " + document, e);
                }
            }
        }
        return read;
    }

    private static Split split(byte[] body, int pieceBytes) {
        return split(body, pieceBytes, DOCUMENT_BYTES_MAX);
    }

    private static Split split(byte[] body, int pieceBytes, int bytesMax) {
        List<String> documents = new ArrayList<>();
        JsonSplitter splitter =
                new JsonSplitter(
                        bytesMax, bytesMax, bytes -> documents.add(new String(bytes, UTF_8)));
        try {
            for (int at = 0; at < body.length; at += pieceBytes) {
                splitter.feed(
                        Unpooled.wrappedBuffer(body, at, Math.min(pieceBytes, body.length - at)));
            }
            splitter.end();
            return new Split(documents, "");
        } catch (JsonSyntaxException e) {
            return new Split(documents, String.valueOf(e.getMessage()));
        } finally {
            splitter.discard();
        }
    }

    private static void requireStrictJson(String document) {
        try (JsonReader reader = new JsonReader(new StringReader(document))) {
            reader.setStrictness(Strictness.STRICT);
            reader.setNestingLimit(DOCUMENT_BYTES_MAX);
            reader.skipValue();
            assertThat(reader.peek()).isEqualTo(JsonToken.END_DOCUMENT);
        } catch (IOException e) {
            throw new AssertionError("not JSON: " + document, e);
        }
    }
}
