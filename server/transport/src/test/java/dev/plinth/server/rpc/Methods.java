package dev.plinth.server.rpc;

import dev.plinth.server.http2.TestClient;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** Methods whose messages are plain bytes, and the requests for them. */
final class Methods {

    private Methods() {}

    private enum Bytes implements MethodDescriptor.Marshaller<byte[]> {
        INSTANCE;

        @Override
        public InputStream stream(byte[] message) {
            return new ByteArrayInputStream(message);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                return stream.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    /** Its name is the service and the type, such as {@code Loop/UNARY}. */
    static MethodDescriptor<byte[], byte[]> of(String service, MethodType type) {

        return MethodDescriptor.newBuilder(Bytes.INSTANCE, Bytes.INSTANCE)
                .setType(type)
                .setFullMethodName(service + "/" + type)
                .build();
    }

    /** A method that returns each message. */
    static ServedMethod echo(MethodType type) {
        return new ServedMethod(of("Echo", type), Echo::new);
    }

    private record Echo(Call call) implements Call.Listener {
        Echo {
            call.request(1);
        }

        @Override
        public void onMessage(byte[] array, int offset, int length) {
            if (call.method().getType() == MethodType.UNARY) {
                call.respond(new Plain(array));
            } else {
                call.sendMessage(new Plain(array));
                call.request(1);
            }
        }

        @Override
        public void onHalfClose() {
            call.close(Status.OK);
        }
    }

    record Plain(byte[] bytes) implements EncodableMessage {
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
            target.write(bytes);
        }

        @Override
        public void release() {}
    }

    static Http2Headers headers(String method) {
        return TestClient.fields(
                ":method", "POST", ":path", "/" + method, "content-type", "application/grpc");
    }

    /** A message with gRPC's prefix. */
    static byte[] framed(int format, byte[] message) {
        return ByteBuffer.allocate(IncomingCall.PREFIX_BYTES + message.length)
                .put((byte) format)
                .putInt(message.length)
                .put(message)
                .array();
    }

    static byte[] framed(String message) {
        return framed(0, ascii(message));
    }
}
