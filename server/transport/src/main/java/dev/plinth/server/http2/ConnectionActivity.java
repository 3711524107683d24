package dev.plinth.server.http2;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Records what the client of a connection does, whatever its protocol is. A server with too many
 * connections chooses by this record which ones to close.
 *
 * <p>Only the connection's event loop writes the record, and any thread may read it. A request
 * costs three ordered stores, and no atomic operation.
 */
public final class ConnectionActivity {
    private static final AttributeKey<ConnectionActivity> KEY =
            AttributeKey.valueOf(ConnectionActivity.class, "activity");

    private final AtomicLong requests = new AtomicLong();
    private final AtomicBoolean isBusy = new AtomicBoolean();
    private final AtomicBoolean hasLoggedIn = new AtomicBoolean();
    private volatile boolean isAdmitted;
    private volatile Runnable onProgress = () -> {};

    /** Returns the connection's record, which the first call creates. */
    public static ConnectionActivity of(Channel connection) {
        var attribute = connection.attr(KEY);
        ConnectionActivity known = attribute.get();
        if (known != null) {
            return known;
        }
        ConnectionActivity fresh = new ConnectionActivity();
        return Objects.requireNonNullElse(attribute.setIfAbsent(fresh), fresh);
    }

    /** Sets the task that runs after the first request, and after {@link #admit}. */
    public void onProgress(Runnable task) {
        onProgress = task;
    }

    /** Counts a request. The connection is busy until {@link #markIdle}. */
    public void countRequest() {
        long before = requests.getPlain();
        requests.lazySet(before + 1);
        isBusy.lazySet(true);
        if (before == 0) {
            onProgress.run();
        }
    }

    /** Records that no request is open any more. */
    public void markIdle() {
        isBusy.lazySet(false);
    }

    /** Records that the client has made a call, with a login if the server requires one. */
    public void admit() {
        if (!isAdmitted) {
            isAdmitted = true;
            onProgress.run();
        }
    }

    /** Whether a call has had a valid login. The server sets it, and then skips further checks. */
    public AtomicBoolean hasLoggedIn() {
        return hasLoggedIn;
    }

    public long requests() {
        return requests.get();
    }

    public boolean isBusy() {
        return isBusy.get();
    }

    public boolean isAdmitted() {
        return isAdmitted;
    }
}
