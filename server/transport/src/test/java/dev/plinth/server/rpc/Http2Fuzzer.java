package dev.plinth.server.rpc;

import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Sends bytes into a connection after its greeting. The server may end streams and the connection,
 * but only as the protocol says, and must leak nothing.
 */
public final class Http2Fuzzer extends OpenCalls {
    private Http2Fuzzer() {}

    /** The handlers do something after each piece of {@code pieceBytes}. */
    public static void play(byte[] bytes, int pieceBytes) {
        new Http2Fuzzer().send(bytes, pieceBytes);
    }

    private void send(byte[] bytes, int pieceBytes) {
        List<String> frames = new ArrayList<>();
        for (int at = 0; at < bytes.length && client.socket().isOpen(); at += pieceBytes) {
            frames.addAll(
                    client.raw(
                                    Arrays.copyOfRange(
                                            bytes, at, Math.min(bytes.length, at + pieceBytes)))
                            .exchange());
            work(Byte.toUnsignedInt(bytes[at]));
        }
        frames.addAll(client.after(Duration.ofHours(1)));
        assertOnlyProtocolErrors(frames);
        everyCallEndsOnceAndLast();
    }

    private void work(int choice) {

        if (!calls.isEmpty()) {
            Begun call = calls.get(choice / 4 % calls.size());
            switch (choice % 4) {
                case 0 -> call.server.request(1);
                case 1 -> call.send(new byte[choice * choice]);
                case 2 -> call.close(Status.ABORTED);
                default -> {}
            }
        }
    }
}
