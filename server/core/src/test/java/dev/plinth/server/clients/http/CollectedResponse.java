package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.http2.ConnectionActivity;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.ByteArrayOutputStream;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/** Keeps the body of a response. */
public final class CollectedResponse implements HttpResponder {
    public final ByteArrayOutputStream body = new ByteArrayOutputStream();
    public boolean isFinished;

    public String text() {
        return body.toString(UTF_8);
    }

    @Override
    public ConnectionActivity activity() {
        return new ConnectionActivity();
    }

    @Override
    public void respond(HttpResponseStatus status, String contentType, byte[] whole) {
        chunk(whole, true);
        finish();
    }

    @Override
    public @Nullable SocketAddress client() {
        return null;
    }

    @Override
    public void begin(HttpResponseStatus status, String contentType) {}

    @Override
    public void chunk(byte[] bytes, boolean endsDocument) {
        body.writeBytes(bytes);
    }

    @Override
    public void abort() {}

    @Override
    public void finish() {
        isFinished = true;
    }

    @Override
    public boolean isWritable() {
        return true;
    }

    @Override
    public void resumeReading() {}

    @Override
    public void header(String name, String value) {}
}
