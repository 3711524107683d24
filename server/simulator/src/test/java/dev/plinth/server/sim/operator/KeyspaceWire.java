package dev.plinth.server.sim.operator;

import dev.plinth.keyspaces.links.LinkConnection;
import dev.plinth.keyspaces.links.LinkWire;
import dev.plinth.keyspaces.links.Links;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;

/** One end of a connection that two members have for their keyspaces. */
final class KeyspaceWire implements LinkWire {
    private final MemberProcess process;
    private final LinkConnection connection;
    private KeyspaceWire other = this;
    private boolean isClosed;

    private KeyspaceWire(MemberProcess process, LinkConnection connection) {
        this.process = process;
        this.connection = connection;
    }

    static void dial(MemberProcess caller, String url, LinkConnection calling) {
        caller.after(PeerLinks.DELAY_NANOS, () -> connect(caller, url, calling));
    }

    private static void connect(MemberProcess caller, String url, LinkConnection calling) {
        MemberProcess called = caller.world.processAt(caller.machine, url);
        Links links = called == null || !called.isListening() ? null : called.keyspaces().links();
        if (called == null || links == null || !links.hasReplicas()) {
            calling.refused("refused");
            return;
        }
        LinkConnection accepted =
                called.links().accepts(caller.links())
                        ? links.accept(
                                caller.member().memberId(), calling.sessionId(), calling.lane())
                        : null;
        if (accepted == null) {
            calling.closed("not accepted");
            return;
        }
        KeyspaceWire near = new KeyspaceWire(caller, calling);
        KeyspaceWire far = new KeyspaceWire(called, accepted);
        near.other = far;
        far.other = near;
        called.run(() -> accepted.opened(far));
        calling.opened(near);
    }

    @Override
    public ByteBuf allocate(int bytes) {
        return Unpooled.wrappedBuffer(new byte[bytes]).clear();
    }

    @Override
    public boolean isWritable() {
        return true;
    }

    @Override
    public void write(ByteBuf frames) {
        if (!other.process.isAlive()) {
            close();
        } else if (!isClosed) {
            other.process.after(PeerLinks.DELAY_NANOS, () -> other.read(frames));
        }
    }

    private void read(ByteBuf frames) {
        if (!isClosed) {
            connection.received(frames);
            connection.readComplete();
        }
    }

    @Override
    public void flush() {}

    @Override
    public void close() {
        if (!isClosed) {
            isClosed = true;
            other.process.after(PeerLinks.DELAY_NANOS, other::close);
            process.after(0, () -> connection.closed("closed"));
        }
    }
}
