package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;

/**
 * The splitter must find the same in a body however it arrives, and pass on only whole documents.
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
            // The splitter leaves numbers to the parser.
            if (document.chars().noneMatch(c -> c == '-' || (c >= '0' && c <= '9'))) {
                requireStrictJson(document);
            }
        }
    }

    private static Split split(byte[] body, int pieceBytes) {
        List<String> documents = new ArrayList<>();
        JsonSplitter splitter =
                new JsonSplitter(DOCUMENT_BYTES_MAX, DOCUMENT_BYTES_MAX, documents::add);
        try {
            for (int at = 0; at < body.length; at += pieceBytes) {
                splitter.feed(
                        Unpooled.wrappedBuffer(body, at, Math.min(pieceBytes, body.length - at)));
            }
            splitter.end();
            return new Split(documents, "");
        } catch (JsonSyntaxException e) {
            return new Split(documents, String.valueOf(e.getMessage()));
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
