package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.TxnRequest;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The splitter must find the same in a body however it arrives, and pass on only whole documents.
 * Our reader and the library must find the same request in those.
 */
public final class JsonSplitterFuzzer {
    private static final int DOCUMENT_BYTES_MAX = 1500;

    private static final int LIBRARY_DEPTH_MAX = 100;
    private static final Pattern LINE_BREAK = Pattern.compile("\\\\(?:[rn]|u000[aAdD])");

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

    /**
     * Returns how many documents of a body our reader has accepted. The library accepts more, such
     * as a field that appears twice, but neither line breaks in base64 nor deep documents.
     */
    static int compareReaders(String body, Message prototype) {
        byte[] bytes = body.getBytes(UTF_8);
        int read = 0;
        for (String document : split(bytes, bytes.length, Integer.MAX_VALUE).documents()) {
            Message ours;
            try {
                ours = JsonMapping.parse(document.getBytes(UTF_8), prototype);
            } catch (JsonSyntaxException _) {
                continue;
            }
            read++;
            Message.Builder library = prototype.newBuilderForType();
            try {
                JsonFormat.parser().ignoringUnknownFields().merge(document, library);
                assertThat(ours).as(document).isEqualTo(library.build());
            } catch (IOException e) {
                long brackets = document.chars().filter(c -> c == '[' || c == '{').count();
                assertThat(LINE_BREAK.matcher(document).find() || brackets > LIBRARY_DEPTH_MAX)
                        .as("only the library refuses %s: %s", document, e)
                        .isTrue();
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
                new JsonSplitter(bytesMax, bytes -> documents.add(new String(bytes, UTF_8)));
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
