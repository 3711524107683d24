package dev.plinth.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Sizes;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Sends random frames, some with changed bytes, while calls are answered at random. The server may
 * end streams and the connection, but only as the protocol says, and must leak nothing.
 */
final class HostileFramesTest extends OpenCalls {
    private static final long SEED = Long.getLong("plinth.frames.seed", 1);
    private static final int CONNECTIONS =
            Integer.getInteger("plinth.frames.connections", Sizes.of(200, 500));
    private static final int STEPS = 60;
    private static final List<String> METHODS =
            List.of(UNARY, STREAM, "Echo/UNARY", "Echo/BIDI_STREAMING", "Unknown/UNARY");

    private Random random = new Random(SEED);
    private int newestStream;

    @Test
    void randomFramesCauseOnlyProtocolErrors() {
        int ended = 0;
        for (long seed = SEED; seed < SEED + CONNECTIONS; seed++) {
            random = new Random(seed);
            try {
                ended += isEndedByServer() ? 1 : 0;
                everyCallEndsOnceAndLast();
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("-Dplinth.frames.seed=" + seed, e);
            }
            calls.clear();
            traced.clear();
            client = connect();
        }
        if (CONNECTIONS >= 100) {
            assertThat(ended).as("both outcomes").isBetween(CONNECTIONS / 10, CONNECTIONS * 9 / 10);
        }
    }

    private boolean isEndedByServer() {
        newestStream = -1;
        startCall();
        List<String> frames = new ArrayList<>();
        for (int i = 0; i < STEPS && client.socket().isOpen(); i++) {
            writeFrame();
            if (random.nextInt(STEPS) == 0) {
                client.raw(mutated(client.takeUnsent()));
            }
            if (random.nextBoolean()) {
                frames.addAll(client.exchange(1 + size()));
                workOnServer();
            }
            frames.addAll(random.nextInt(8) == 0 ? client.after(Duration.ofHours(1)) : List.of());
        }
        frames.addAll(client.exchange());
        assertOnlyProtocolErrors(frames);
        return !client.socket().isOpen();
    }

    private void startCall() {
        Http2Headers headers = Methods.headers(METHODS.get(random.nextInt(METHODS.size())));
        switch (random.nextInt(10)) {
            case 0 -> headers.add("grpc-timeout", "30M");
            case 1 -> headers.add("grpc-encoding", "gzip");
            case 2 -> headers.add("long-bin", "A".repeat(size()));
            default -> {}
        }
        newestStream += 2;
        client.headers(newestStream, headers, random.nextInt(10) == 0);
    }

    private void writeFrame() {
        int stream = Math.max(1, newestStream - 2 * random.nextInt(4));
        switch (random.nextInt(16)) {
            case 0, 1, 2 -> startCall();
            case 3 -> client.reset(stream);
            case 4 -> client.window(stream, 1 + size());
            case 5 -> client.window(0, 1 + size());
            case 6 -> client.initialWindow(size());
            case 7 -> client.ping(random.nextBoolean(), 1);
            case 8 -> client.data(stream, bytes(size()), random.nextBoolean());
            case 9 -> {
                if (random.nextInt(8) == 0) {
                    byte[] payload = bytes(random.nextInt(10));
                    client.frame(random.nextInt(11), random.nextInt(64), stream, payload);
                }
            }
            default -> {
                byte[] message = Methods.framed(random.nextInt(20) == 0 ? 1 : 0, bytes(size()));
                client.data(stream, message, random.nextInt(3), random.nextInt(4) == 0);
            }
        }
    }

    private void workOnServer() {
        if (calls.isEmpty() || random.nextBoolean()) {

            return;
        }
        Begun call = calls.get(random.nextInt(calls.size()));
        switch (random.nextInt(8)) {
            case 5 -> call.memory = List.of(Call.MemoryState.values()).get(random.nextInt(3));
            case 6 ->
                    call.server.setMemoryState(
                            random.nextBoolean()
                                    ? Call.MemoryState.RESERVED
                                    : Call.MemoryState.UNRESERVED);
            case 7 -> call.server.respond(new Methods.Plain(bytes(size())));
            case 0 -> call.close(random.nextBoolean() ? Status.OK : Status.ABORTED);
            case 1, 2 -> call.send(bytes(size()));
            default -> call.server.request(1);
        }
    }

    private byte[] mutated(byte[] bytes) {
        if (bytes.length == 0) {
            return bytes;
        }
        // Most changes go near the start, where the headers of frames and messages are.
        int at = random.nextInt(Math.min(bytes.length, 1 + size()));
        if (random.nextInt(4) == 0) {
            return Arrays.copyOf(bytes, at);
        }
        bytes[at] = (byte) (bytes[at] ^ (1 << random.nextInt(Byte.SIZE)));
        return bytes;
    }

    /** Each order of magnitude up to two frames is as likely as the others. */
    private int size() {
        return random.nextInt(1 << random.nextInt(16));
    }

    private byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }
}
