package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class JsonSplitterTest {
    private static final int BYTES_MAX = 10_000;
    private static final int DEPTH_MAX = 1000;

    private final List<String> documents = new ArrayList<>();
    private final JsonSplitter splitter =
            new JsonSplitter(BYTES_MAX, bytes -> documents.add(new String(bytes, UTF_8)));

    private void feed(String text) throws JsonSyntaxException {
        splitter.feed(Unpooled.wrappedBuffer(text.getBytes(UTF_8)));
    }

    private static String nested(int depth) {
        return "[".repeat(depth) + "]".repeat(depth);
    }

    @Test
    void depthOfADocument() throws JsonSyntaxException {
        feed(nested(DEPTH_MAX));
        assertThat(documents).containsExactly(nested(DEPTH_MAX));
        assertThatThrownBy(() -> feed(nested(DEPTH_MAX + 1)))
                .isInstanceOf(JsonSyntaxException.class)
                .hasMessage("exceeded max depth");
    }

    @Test
    void textMustBeUtf8() throws JsonSyntaxException {
        feed("\"\uFFFD\"");
        assertThat(documents).containsExactly("\"\uFFFD\"");
        assertThatThrownBy(() -> splitter.feed(Unpooled.wrappedBuffer(new byte[] {'"', -28, '"'})))
                .isInstanceOf(JsonSyntaxException.class)
                .hasMessage("invalid UTF-8");
    }

    @Test
    void stringMayBeCutAnywhere() throws JsonSyntaxException {
        String document = "{\"a}\":\"b\\\"}c\\\\\",\"ä\":\"x\\u00e4y\"}";
        byte[] bytes = document.getBytes(UTF_8);
        for (int cut = 0; cut < bytes.length; cut++) {
            splitter.feed(Unpooled.wrappedBuffer(bytes, 0, cut));
            splitter.feed(Unpooled.wrappedBuffer(bytes, cut, bytes.length - cut));
        }
        assertThat(documents).hasSize(bytes.length).containsOnly(document);
        assertThatThrownBy(() -> feed("\"one\ntwo\""))
                .isInstanceOf(JsonSyntaxException.class)
                .hasMessage("invalid character '\\n' in string literal");
    }

    @Test
    void longDocumentKeepsItsBytes() throws JsonSyntaxException {
        for (int length : new int[] {4095, 4096, 4097, 8192, 8193}) {
            StringBuilder document = new StringBuilder("[0");
            while (document.length() < length - 20) {
                document.append(",\"x").append(document.length()).append('"');
            }
            document.repeat(' ', length - 1 - document.length());
            feed(document.append(']').toString());
            assertThat(documents.getLast()).isEqualTo(document.toString());
        }
    }

    @Test
    void firstDocumentWaitsOffTheHeapUntilTheEnd() throws JsonSyntaxException {
        String document = "[\"" + "x".repeat(5000) + "\"]";
        splitter.feedFirst(Unpooled.copiedBuffer(document + "no JSON", UTF_8));
        assertThat(splitter.hasCompletedDocument()).isTrue();
        assertThat(documents).isEmpty();
        splitter.end();
        assertThat(documents).containsExactly(document);
        assertThat(splitter.pendingBytes()).isZero();
    }

    @Test
    void specialByteIsFoundAtEachPlaceOfAWord() {
        for (int value = 0; value < 256; value++) {
            boolean isSpecial = value < ' ' || value == '"' || value == '\\';
            for (int at = 0; at < 20; at++) {
                byte[] text = "x".repeat(20).getBytes(UTF_8);
                text[at] = (byte) value;
                assertThat(JsonStringScanner.indexOfSpecial(text, 0, text.length))
                        .isEqualTo(isSpecial ? at : 20);
            }
        }
    }

    @Test
    void sizeOfADocument() throws JsonSyntaxException {
        String largest = '"' + "x".repeat(BYTES_MAX - 2) + '"';
        feed(largest + largest);
        assertThat(documents).containsExactly(largest, largest);
        assertThatThrownBy(() -> feed('"' + "x".repeat(BYTES_MAX - 1) + '"'))
                .isInstanceOfSatisfying(
                        JsonSyntaxException.class,
                        e ->
                                assertThat(e.status().getCode())
                                        .isEqualTo(Status.Code.RESOURCE_EXHAUSTED));
    }
}
