package dev.plinth.server.clients.http;

import io.netty.buffer.ByteBuf;

/** Takes a body of any length, drops it, and never answers. */
class SilentExchange implements Exchange {
    @Override
    public void content(ByteBuf bytes) {}

    @Override
    public boolean wantsMore() {
        return true;
    }

    @Override
    public void end() {}

    @Override
    public void writable() {}

    @Override
    public void aborted() {}
}
