package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.state.result.RefusedException;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many responses wait on a gRPC connection for a client that does not read them.
 *
 * <p>An HTTP/2 client can send requests on any number of streams and refuse to receive the
 * responses, by not opening its flow-control window. We cannot stop reading from the connection,
 * because the messages that open the window also arrive there. So if the unread responses take too
 * much memory, further calls wait before they create theirs.
 *
 * <p>Long watch responses with previous key-value pairs are sent in <i>parts</i>. These wait in the
 * same way, but are counted separately, so that they never hold up unary calls. That matters behind
 * a proxy, which leaves the streams of slow clients unread on a connection that also carries
 * everyone's calls.
 *
 * <p>A waiting call continues when another call on the connection ends. Such a call always exists:
 * it either has an unread response, or was just woken. Counting a response takes a lock twice; a
 * call with a short response only costs a volatile read. Thread-safe.
 */
public final class UnreadResponses {

    /** Shorter responses are not counted, because they take less memory than the call itself. */
    static final int COUNTED_BYTES_MIN = 4096;

    /**
     * How many calls to wake when one ends. With more than one, the number of running calls grows
     * again after the client starts reading.
     */
    private static final int WOKEN_AT_ONCE = 2;

    private final long bytesMax;
    private final SequencedMap<Permit, Runnable> waitingCalls = new LinkedHashMap<>();

    private final Set<Runnable> waitingStreams = new LinkedHashSet<>();

    private final ConnectionBacklog watchBacklog = new ConnectionBacklog();

    /** The bytes of the unread responses, without parts. Written with the lock held. */
    private volatile long unreadResponseBytes;

    private long unreadPartBytes;

    UnreadResponses() {
        this(MemoryPlan.ofProcess().unreadBytesPerConnection());
    }

    public UnreadResponses(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /**
     * A separate count of the connection's other unread watch messages, which are not sent in
     * parts.
     */
    public ConnectionBacklog watchBacklog() {
        return watchBacklog;
    }

    /** The bytes of the unread responses and of the unread parts together. */
    public synchronized long countedBytes() {
        return unreadResponseBytes + unreadPartBytes;
    }

    /** Whether new calls have to wait. */
    boolean isFull() {
        return unreadResponseBytes >= bytesMax;
    }

    /**
     * Delays a call if too many responses are unread.
     *
     * @param retry continues the call; it runs on the thread that ends another call, so it must not
     *     take long
     * @return whether the call may continue immediately
     */
    synchronized boolean passOrWait(Permit permit, Runnable retry) {
        if (!isFull() || permit.call().isCancelled()) {
            return true;
        }
        waitingCalls.put(permit, retry);
        return false;
    }

    synchronized void add(Permit permit, long responseBytes) {
        // A cancelled call may have ended already, and then nobody would subtract its bytes.
        if (!permit.call().isCancelled()) {
            permit.unreadBytes += responseBytes;
            unreadResponseBytes += responseBytes;
        }
    }

    /**
     * Forgets a call, and wakes waiting ones if there is room. Call this at the end of each call
     * that was delayed or has a counted response.
     */
    void remove(Permit permit) {
        synchronized (this) {
            waitingCalls.remove(permit);
            unreadResponseBytes -= permit.unreadBytes;
            permit.unreadBytes = 0;
        }
        wakeOthers();
    }

    /**
     * Counts a part of a watch response and returns true, unless too many bytes of earlier parts
     * are unread.
     *
     * @param earlierBytesMax the caller's own limit for the bytes of those earlier parts, which
     *     applies besides the connection's
     * @param retry after a refusal, runs once when something has been read; must not take long
     */
    public synchronized boolean tryAddPart(long partBytes, long earlierBytesMax, Runnable retry) {
        if (unreadPartBytes >= bytesMax || unreadPartBytes > earlierBytesMax) {
            waitingStreams.add(retry);
            return false;
        }
        unreadPartBytes += partBytes;
        return true;
    }

    /**
     * Stops counting a part, and cancels the wait that {@link #tryAddPart} has registered for
     * {@code retry}. May wake other streams.
     *
     * @param partBytes 0 to only cancel the wait
     */
    public void removePart(long partBytes, Runnable retry) {
        synchronized (this) {
            waitingStreams.remove(retry);
            unreadPartBytes -= partBytes;
        }
        if (partBytes > 0) {
            takeWaitingStreams().forEach(Runnable::run);
        }
    }

    private synchronized List<Runnable> takeWaitingStreams() {
        if (waitingStreams.isEmpty() || unreadPartBytes >= bytesMax) {
            return List.of();
        }
        List<Runnable> all = List.copyOf(waitingStreams);
        waitingStreams.clear();
        return all;
    }

    private void wakeOthers() {
        for (int i = 0; i < WOKEN_AT_ONCE; i++) {
            Map.Entry<Permit, Runnable> next = pollWaiter();
            if (next == null) {
                return;
            }
            try {
                next.getValue().run();
            } catch (RejectedExecutionException _) {
                // The store is stopping. Do not throw, because the caller must still release the
                // memory of the call that has ended.
                next.getKey().refuse(RefusedException.of(EtcdError.STOPPED));
            }
        }
    }

    private synchronized Map.@Nullable Entry<Permit, Runnable> pollWaiter() {
        return isFull() ? null : waitingCalls.pollFirstEntry();
    }
}
