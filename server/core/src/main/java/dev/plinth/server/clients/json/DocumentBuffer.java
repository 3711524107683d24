package dev.plinth.server.clients.json;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Collects the bytes of a JSON document that is still arriving, for {@link JsonSplitter}. Only its
 * latest 4 KiB are on the heap, and the rest is in Netty's buffers. A long request may wait for its
 * turn, and on the heap it would move to the garbage collector's old generation meanwhile. A flood
 * of such requests would then stop all keyspaces with full collections. Not thread-safe.
 */
final class DocumentBuffer {
    private static final int PART_BYTES = JsonSplitter.SMALL_BYTES;
    private static final int FIRST_BYTES = 128;

    private final List<ByteBuf> fullParts = new ArrayList<>();
    private byte[] latest = new byte[FIRST_BYTES];
    private int latestBytes;

    int size() {
        return fullParts.size() * PART_BYTES + latestBytes;
    }

    void add(byte value) {
        makeRoom(1);
        latest[latestBytes++] = value;
    }

    void add(byte[] bytes, int from, int to) {
        for (int at = from; at < to; ) {
            makeRoom(to - at);
            int count = Math.min(to - at, latest.length - latestBytes);
            System.arraycopy(bytes, at, latest, latestBytes, count);
            latestBytes += count;
            at += count;
        }
    }

    /** Makes room in {@code latest} for at least one byte, but not always for all wanted bytes. */
    private void makeRoom(int wanted) {
        if (latestBytes == PART_BYTES) {
            fullParts.add(ByteBufAllocator.DEFAULT.ioBuffer(PART_BYTES).writeBytes(latest));
            latestBytes = 0;
        } else if (latest.length < PART_BYTES && latest.length - latestBytes < wanted) {
            latest = Arrays.copyOf(latest, Math.min(2 * latest.length + wanted, PART_BYTES));
        }
    }

    /** Returns all bytes, and forgets them. */
    byte[] take() {
        byte[] all = new byte[size()];
        int at = 0;
        for (ByteBuf part : fullParts) {
            part.readBytes(all, at, PART_BYTES);
            at += PART_BYTES;
        }
        System.arraycopy(latest, 0, all, at, latestBytes);
        clear();
        return all;
    }

    /**
     * Discards all bytes. The owner's last call must be this method or {@link #take}, or the native
     * memory stays in use.
     */
    void clear() {
        fullParts.forEach(ByteBuf::release);
        fullParts.clear();
        latestBytes = 0;
    }
}
