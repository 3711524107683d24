package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.state.snapshot.SnapshotSink.IncomingDatabase;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the received part of a leader's snapshot after the connection was lost, so that the sender
 * can continue. Keeps at most one part, for one minute, and not after a restart. Any thread.
 */
final class PartialSnapshots {
    private static final long KEPT_SECONDS = 60;

    private final Executor deleteExecutor;
    private final Map<String, Channel> activeTransfers = new HashMap<>();
    private @Nullable Part kept;

    /**
     * A part of a database.
     *
     * @param transfer the sender's name for the transfer
     * @param bytes how many bytes have arrived, from the start
     * @param database the file with these bytes
     */
    record Part(String transfer, long bytes, IncomingDatabase database) {}

    /**
     * @param deleteExecutor runs the file deletions
     */
    PartialSnapshots(Executor deleteExecutor) {
        this.deleteExecutor = deleteExecutor;
    }

    /** Records that a transfer is arriving on a connection. */
    synchronized void begin(String transfer, Channel channel) {
        activeTransfers.put(transfer, channel);
    }

    /** Records that a transfer has ended on its connection, and that nothing needs to be kept. */
    synchronized void end(String transfer, Channel channel) {
        activeTransfers.remove(transfer, channel);
    }

    /**
     * Keeps the part that has arrived on this connection, and discards any part that was kept
     * before.
     */
    synchronized void keep(Part part, Channel channel) {
        end(part.transfer(), channel);
        discard(kept);
        kept = part;
        EventLoop loop = channel.eventLoop();
        if (!loop.isShuttingDown()) {
            var _ = loop.schedule(() -> expire(part), KEPT_SECONDS, TimeUnit.SECONDS);
        }
    }

    private synchronized void expire(Part part) {
        if (part.equals(kept)) {
            kept = null;
            discard(part);
        }
    }

    private void discard(@Nullable Part part) {
        if (part != null) {
            deleteExecutor.execute(() -> part.database().discard());
        }
    }

    /**
     * Removes and returns the part that ends at the offset, so that the transfer can continue
     * there; null if there is none.
     */
    synchronized @Nullable Part take(String transfer, long offset) {
        Part part = kept;
        if (part == null || !part.transfer().equals(transfer) || part.bytes() != offset) {
            return null;
        }
        kept = null;
        return part;
    }

    /** How much of a transfer was received; empty if none of it is here. */
    synchronized OptionalLong receivedBytes(String transfer) {
        Part part = kept;
        return part != null && part.transfer().equals(transfer)
                ? OptionalLong.of(part.bytes())
                : OptionalLong.empty();
    }

    /**
     * Closes the connection on which the transfer still seems to arrive, because its sender has
     * given up on it.
     *
     * @return whether there was one
     */
    synchronized boolean closeIfArriving(String transfer) {
        Channel channel = activeTransfers.get(transfer);
        if (channel == null) {
            return false;
        }
        var _ = channel.close();
        return true;
    }
}
