package dev.plinth.keyspaces.links;

import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import dev.plinth.walio.io.Clock;
import io.netty.buffer.ByteBuf;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One of the two connections, called <em>lanes</em>, of a {@link LinkSession} between two members.
 * The socket code calls its public methods to report what happens on the connection. Only for the
 * thread of {@link Links}.
 */
public final class LinkConnection {
    private final LinkSession session;
    private final LinkLane lane;
    private final Clock clock;
    private final FrameReader reader;
    private @Nullable FrameWriter writer;
    private Runnable abortOpening = () -> {};
    private long lastHeardNanos;
    private int silentTicks;

    LinkConnection(LinkSession session, LinkLane lane, Clock clock) {
        this.session = session;
        this.lane = lane;
        this.clock = clock;
        this.reader = new FrameReader(session::handle);
    }

    /** The member at the other end. */
    public long memberId() {
        return session.link().memberId();
    }

    /** The number that both lanes have in common. */
    public long sessionId() {
        return session.id();
    }

    public LinkLane lane() {
        return lane;
    }

    /**
     * Sets the action that aborts the attempt to open this connection. It runs if the session ends
     * before the connection is open.
     */
    public void setAbortAction(Runnable action) {
        abortOpening = action;
        if (session.isClosed()) {
            action.run();
        }
    }

    /** Call this when the handshake has succeeded. */
    public void opened(LinkWire wire) {
        if (session.isClosed() || writer != null) {
            wire.close();
            return;
        }
        writer = new FrameWriter(wire);
        noteSignOfLife();
        session.opened(lane);
    }

    /**
     * Handles received bytes, and consumes all of them while the session is open. The caller still
     * owns the buffer.
     */
    public void received(ByteBuf bytes) {
        if (session.isClosed() || writer == null) {
            return;
        }
        if (clock.monotonicNanos() - lastHeardNanos >= MessageReceiver.PROPOSAL_WAIT_NANOS_MAX) {
            // The other side sends regularly, so this process was probably frozen. The clients of
            // the proposals in this data may have given up.
            session.close("the received data is too old");
            return;
        }
        noteSignOfLife();
        try {
            reader.read(bytes);
        } catch (StreamFormatException e) {
            session.close("malformed frame: " + e.getMessage());
        }
    }

    /**
     * Passes the received messages to their replicas. Call this after a series of reads, so that
     * each replica gets its messages as one batch.
     */
    public void readComplete() {
        session.deliverArrivals();
    }

    public void writable() {
        session.scheduleWrites();
    }

    /** Reports that the connection has ended, or could not be opened. */
    public void closed(String reason) {
        session.close(reason);
    }

    /**
     * Reports that no replica runs at the dialed address: either nobody listens there, or the
     * member there runs no keyspaces.
     */
    public void refused(String reason) {
        if (!session.isClosed()) {
            session.close(reason);
            session.link().dialFoundNoReplicas();
        }
    }

    /** Notes a sign of life from the other side. */
    void noteSignOfLife() {
        lastHeardNanos = clock.monotonicNanos();
        silentTicks = 0;
    }

    /**
     * Counts a tick, and returns the number of ticks since data last arrived. Unlike a clock, ticks
     * leave out the time during which this process stalls.
     */
    int countSilentTick() {
        return ++silentTicks;
    }

    boolean isOpen() {
        return writer != null;
    }

    FrameWriter writer() {
        return Objects.requireNonNull(writer);
    }

    void close() {
        if (writer != null) {
            writer.close();
        } else {
            abortOpening.run();
        }
    }
}
