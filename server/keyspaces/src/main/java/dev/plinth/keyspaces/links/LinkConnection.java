package dev.plinth.keyspaces.links;

import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import dev.plinth.walio.io.Clock;
import io.netty.buffer.ByteBuf;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One of the two connections of a {@link LinkSession}. The socket code calls its public methods to
 * report what happens on the connection. Only for the thread of {@link Links}.
 */
public final class LinkConnection {
    private final LinkSession session;
    private final LinkLane lane;
    private final Clock clock;
    private final FrameReader reader;
    private @Nullable FrameWriter writer;
    private Runnable abort = () -> {};
    private long heardNanos;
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

    /** Sets what ends an attempt to open this connection, if the link gives it up. */
    public void whenClosed(Runnable action) {
        abort = action;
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
        hear();
        session.opened(lane);
    }

    /** Reads all bytes. The caller keeps the buffer. */
    public void received(ByteBuf bytes) {
        if (session.isClosed() || writer == null) {
            return;
        }
        if (clock.monotonicNanos() - heardNanos >= MessageReceiver.PROPOSAL_WAIT_NANOS_MAX) {
            // This process was frozen. The callers of the proposals in here may have given up.
            session.close("the received data is too old");
            return;
        }
        hear();
        try {
            reader.read(bytes);
        } catch (StreamFormatException e) {
            session.close("malformed frame: " + e.getMessage());
        }
    }

    /** Passes on all that has arrived together, which costs each keyspace one turn. */
    public void readComplete() {
        session.deliver();
    }

    public void writable() {
        session.scheduleWrites();
    }

    /** The connection has ended, or could not be opened. */
    public void closed(String reason) {
        session.close(reason);
    }

    /** No replica runs at the address: nobody listens there, or a member without keyspaces. */
    public void refused(String reason) {
        if (!session.isClosed()) {
            session.close(reason);
            session.link().foundEmpty();
        }
    }

    void hear() {
        heardNanos = clock.monotonicNanos();
        silentTicks = 0;
    }

    /**
     * Counts a tick, and returns the number of ticks since data last arrived. Unlike a clock, ticks
     * leave out the time during which this process stalls.
     */
    int tick() {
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
            abort.run();
        }
    }
}
