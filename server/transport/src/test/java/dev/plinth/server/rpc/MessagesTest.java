package dev.plinth.server.rpc;

import static dev.plinth.server.rpc.Methods.ascii;
import static dev.plinth.server.rpc.Methods.framed;
import static dev.plinth.server.rpc.Methods.headers;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How messages are read from a request and written into a response. */
final class MessagesTest extends OpenCalls {
    private static final String TOO_LARGE =
            trailersOnly(
                    Status.Code.RESOURCE_EXHAUSTED,
                    "grpc: received message larger than max (2097153 vs. 2097152)");

    @Test
    void messagesMayBeSplitIntoFramesOfAnyLength() {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        List.of("first", "", "third").forEach(message -> body.writeBytes(framed(message)));
        byte[] all = body.toByteArray();
        for (int length = 1; length <= all.length; length++) {
            int stream = 2 * length - 1;
            client.headers(stream, headers("Echo/BIDI_STREAMING"), false);
            for (int at = 0; at < all.length; at += length) {
                int end = Math.min(all.length, at + length);
                client.data(stream, Arrays.copyOfRange(all, at, end), end == all.length);
            }
            assertThat(client.exchange()).endsWith("HEADERS " + stream + " grpc-status=0 END");
            assertThat(client.body(stream)).isEqualTo(all);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 4095, 4096, 65_530, 65_531, 65_532, MESSAGE_BYTES_MAX})
    void messageOfAnyAllowedLengthComesBack(int length) {
        byte[] message = new byte[length];
        new Random(length).nextBytes(message);
        client.wideWindows()
                .headers(1, headers("Echo/UNARY"), false)
                .data(1, framed(0, message), true);
        assertThat(client.exchange()).contains("HEADERS 1 grpc-status=0 END");
        assertThat(client.body(1)).isEqualTo(framed(0, message));
    }

    /** A message that writes the start of its array separately, as a buffered encoder does. */
    private static final class Shared implements EncodableMessage {
        private final byte[] bytes;

        Shared(byte[] bytes) {
            this.bytes = bytes;
        }

        @Override
        public int size() {
            return bytes.length;
        }

        @Override
        public void writeTo(byte[] target, int offset) {
            System.arraycopy(bytes, 0, target, offset, bytes.length);
        }

        @Override
        public void writeTo(OutputStream target) throws IOException {
            target.write(Arrays.copyOf(bytes, 100));
            target.write(bytes, 100, bytes.length - 100);
        }

        @Override
        public byte[] sharedTail() {
            return bytes;
        }

        @Override
        public void release() {}
    }

    @Test
    void sharedEndIsNotCopiedAndLaterMessagesFollowIt() {
        byte[] bytes = new byte[40_000];
        new Random(1).nextBytes(bytes);
        client.wideWindows();
        Begun call = start(STREAM);
        call.send(new Shared(bytes));
        call.send(ascii("next"));
        bytes[bytes.length - 1]++;
        ByteArrayOutputStream expected = new ByteArrayOutputStream();
        expected.writeBytes(framed(0, bytes));
        expected.writeBytes(framed("next"));
        client.exchange();
        assertThat(client.body(1)).isEqualTo(expected.toByteArray());
    }

    @Test
    void onlyWantedMessagesArePassedOnAndOpenTheWindow() {
        Begun call = start(STREAM);
        client.data(1, framed("a"), false).data(1, framed(0, new byte[300_000]), false);
        assertThat(client.exchange()).isEmpty();
        call.server.request(1);
        assertThat(call.events).as("not within the request").containsExactly("ready");
        assertThat(client.exchange()).isEmpty();
        assertThat(call.events).containsExactly("ready", "message a");
        call.server.request(1);
        assertThat(client.exchange()).containsExactly("WINDOW 1 300011");
    }

    @Test
    void endOfTheRequestWaitsBehindItsMessages() {
        Begun call = start(STREAM);
        client.data(1, framed("a"), false).data(1, framed("b"), true).exchange();
        call.afterMessage = () -> call.server.request(1);
        call.server.request(1);
        client.exchange();
        assertThat(call.events).containsExactly("ready", "message a", "message b", "half close");
    }

    @Test
    void waitingBytesDoNotKeepTheirReadsInMemory() {
        start(STREAM);
        for (int i = 0; i < 100; i++) {
            client.data(1, new byte[1], false).frame(0x77, 0, 0, new byte[10_000]).exchange();
        }
        assertThat(client.heldBytes()).isLessThan(1000);
    }

    @Test
    void cancelledCallReturnsEachByteToTheConnectionOnce() {
        start(STREAM).server.request(1);
        byte[] begun = Arrays.copyOf(framed(0, new byte[2 << 20]), (1 << 20) - 1);
        assertThat(client.data(1, begun, false).reset(1).exchange())
                .noneMatch(frame -> frame.startsWith("WINDOW 0"));
        assertThat(client.data(1, new byte[1], false).exchange())
                .containsExactly("WINDOW 0 1048576", "RESET 1 STREAM_CLOSED");
    }

    @Test
    void tooLargeMessageIsRefusedByItsPrefix() {
        start(UNARY).server.request(1);
        assertThat(client.data(1, HexFormat.of().parseHex("0000200001"), false).exchange())
                .containsExactly(TOO_LARGE, "RESET 1 NO_ERROR");
    }

    @ParameterizedTest
    @CsvSource({
        "identity, 000000, unexpected EOF",
        "identity, 000000000261, unexpected EOF",
        "identity, 0200000000, grpc: received unexpected payload format 2",
        "identity, 0100000000, grpc: compressed flag set with identity or empty encoding",
        "gzip, 01000000026162, grpc: failed to decompress the received message: Not in GZIP format"
    })
    void malformedBodyEndsTheCall(String encoding, String body, String text) {
        Begun call = start(headers(UNARY).add("grpc-encoding", encoding));
        call.server.request(2);
        assertThat(client.data(1, HexFormat.of().parseHex(body), true).exchange())
                .containsExactly(trailersOnly(Status.Code.INTERNAL, text));
        assertThat(call.events).containsExactly("cancel");
    }

    @Test
    void messageWithMemoryGoesStraightIntoItsArray() {
        Begun call = start(UNARY);
        call.memory = Call.MemoryState.RESERVED;
        call.server.request(1);
        String text = "0123456789".repeat(4000);
        byte[] frames = client.data(1, framed(text), true).takeUnsent();
        // Each frame spans reads, and so does the header of the second one.
        for (int at = 0, end; at < frames.length; at = end) {
            end = Math.min(frames.length, at + 8198);
            client.raw(Arrays.copyOfRange(frames, at, end)).exchange();
            assertThat(client.heldBytes()).isLessThan(100);
        }
        assertThat(call.arrays).hasSize(1);
        assertThat(call.events).containsExactly("message " + text, "half close");
    }

    @Test
    void longMessageGetsNoArrayForItsFirstFewBytes() {
        Begun call = start(UNARY);
        call.memory = Call.MemoryState.RESERVED;
        call.server.request(1);
        String text = "0123456789".repeat(4000);
        byte[] message = framed(text);

        client.data(1, Arrays.copyOf(message, 100), false).exchange();
        assertThat(call.arrays).isEmpty();

        client.data(1, Arrays.copyOfRange(message, 100, message.length), true).exchange();
        assertThat(call.arrays).hasSize(1);
        assertThat(call.events).containsExactly("message " + text, "half close");
    }

    @Test
    void messageWithoutMemoryTakesOnlyWhatHasArrived() {
        Begun call = start(UNARY);
        call.memory = Call.MemoryState.AWAITED;
        call.server.request(1);
        byte[] message = framed("abcdef");
        client.data(1, Arrays.copyOf(message, 7), false).exchange();
        assertThat(call.arrays).isEmpty();

        call.server.setMemoryState(Call.MemoryState.RESERVED);
        client.exchange();
        assertThat(call.arrays).hasSize(1);

        call.server.setMemoryState(Call.MemoryState.UNRESERVED);
        client.exchange();
        Arrays.fill(call.arrays.removeFirst(), (byte) 0);
        client.data(1, Arrays.copyOfRange(message, 7, 9), false).exchange();
        assertThat(call.arrays).isEmpty();
        client.data(1, Arrays.copyOfRange(message, 9, 11), true).exchange();
        assertThat(call.events).containsExactly("message abcdef", "half close");
    }

    private static byte[] gzipped(byte[] message) throws IOException {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(packed)) {
            out.write(message);
        }
        return framed(1, packed.toByteArray());
    }

    @Test
    void eachMessageOfAGzipCallMayBeCompressedOrNot() throws IOException {
        Begun call = start(headers(STREAM).add("grpc-encoding", "gzip"));
        call.server.request(2);
        client.data(1, gzipped(ascii("a")), false).data(1, framed("b"), false).exchange();
        assertThat(call.events).containsExactly("ready", "message a", "message b");
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 100_000})
    void responseToAGzipCallIsCompressed(int length) throws IOException {
        client.wideWindows();
        byte[] message = new byte[length];
        new Random(1).nextBytes(message);
        start(headers(STREAM).add("grpc-encoding", "gzip")).send(message);
        assertThat(client.exchange()).startsWith(HEAD + " grpc-encoding=gzip");
        ByteBuffer body = ByteBuffer.wrap(client.body(1));
        assertThat(body.get()).isEqualTo((byte) 1);
        assertThat(body.getInt()).isEqualTo(body.remaining());
        try (GZIPInputStream in =
                new GZIPInputStream(
                        new ByteArrayInputStream(
                                body.array(), body.position(), body.remaining()))) {
            assertThat(in.readAllBytes()).isEqualTo(message);
        }
    }

    @Test
    void longResponseToAGzipCallIsNotHeldBackForCompression() {
        client.wideWindows();
        byte[] message = new byte[(3 << 20) + 1];
        start(headers(STREAM).add("grpc-encoding", "gzip")).send(message);
        client.exchange();
        assertThat(Arrays.equals(client.body(1), framed(0, message))).isTrue();
    }

    @Test
    void limitAppliesAfterDecompression() throws IOException {
        start(headers(UNARY).add("grpc-encoding", "gzip")).server.request(1);
        assertThat(client.data(1, gzipped(new byte[MESSAGE_BYTES_MAX + 1]), true).exchange())
                .containsExactly(TOO_LARGE);
    }

    /** Writes zeros, and runs something when it has written 100,000 of them. */
    private static final class LongMessage implements EncodableMessage {
        private static final int HALF = 100_000;

        private final int size;
        private final Runnable between;
        int releases;

        LongMessage(int size, Runnable between) {
            this.size = size;
            this.between = between;
        }

        @Override
        public int size() {
            return size;
        }

        @Override
        public void writeTo(byte[] target, int offset) {
            throw new AssertionError("the message is long");
        }

        @Override
        public void writeTo(OutputStream target) throws IOException {
            target.write(new byte[HALF]);
            between.run();
            ((WritableByteChannel) target).write(ByteBuffer.allocateDirect(HALF));
        }

        @Override
        public void release() {
            releases++;
        }
    }

    @Test
    void longMessageIsSentWhileItIsBeingWritten() {
        client.wideWindows();
        Runnable look = () -> assertThat(client.exchange()).contains("DATA 1 16375");
        LongMessage message = new LongMessage(2 * LongMessage.HALF, look);
        Begun call = start(UNARY);
        call.send(message);
        call.close(Status.OK);
        assertThat(client.exchange()).contains("HEADERS 1 grpc-status=0 END");
        assertThat(client.body(1)).isEqualTo(framed(0, new byte[message.size()]));
        assertThat(message.releases).isOne();
    }

    private void assertIsCutOff(Begun call, LongMessage message) {
        call.send(message);
        assertThat(client.exchange()).endsWith("RESET 1 INTERNAL_ERROR");
        assertThat(call.events).containsExactly("cancel");
        assertThat(message.releases).isOne();
    }

    @ParameterizedTest
    @ValueSource(ints = {-1, 1})
    void longMessageOfAnotherSizeThanDeclaredResetsTheStream(int error) {
        assertIsCutOff(start(UNARY), new LongMessage(2 * LongMessage.HALF + error, () -> {}));
    }

    @Test
    void closingACallWithinAMessageResetsTheStream() {
        Begun call = start(UNARY);
        assertIsCutOff(
                call, new LongMessage(2 * LongMessage.HALF, () -> call.close(Status.ABORTED)));
    }
}
