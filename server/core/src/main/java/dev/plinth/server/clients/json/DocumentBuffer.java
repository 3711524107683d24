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
    private static final int INITIAL_CAPACITY = 128;

    private final List<ByteBuf> fullParts = new ArrayList<>();
    private byte[] currentPart = new byte[INITIAL_CAPACITY];
    private int currentPartSize;

    int size() {
        return fullParts.size() * PART_BYTES + currentPartSize;
    }

    void add(byte value) {
        makeRoom(1);
        currentPart[currentPartSize++] = value;
    }

    void add(byte[] bytes, int from, int to) {
        for (int at = from; at < to; ) {
            makeRoom(to - at);
            int count = Math.min(to - at, currentPart.length - currentPartSize);
            System.arraycopy(bytes, at, currentPart, currentPartSize, count);
            currentPartSize += count;
            at += count;
        }
    }

    /**
     * Makes room in {@code currentPart} for at least one byte, but not always for all wanted bytes.
     */
    private void makeRoom(int wanted) {
        if (currentPartSize == PART_BYTES) {
            fullParts.add(ByteBufAllocator.DEFAULT.ioBuffer(PART_BYTES).writeBytes(currentPart));
            currentPartSize = 0;
        } else if (currentPart.length < PART_BYTES
                && currentPart.length - currentPartSize < wanted) {
            currentPart =
                    Arrays.copyOf(
                            currentPart, Math.min(2 * currentPart.length + wanted, PART_BYTES));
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
        System.arraycopy(currentPart, 0, all, at, currentPartSize);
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
        currentPartSize = 0;
    }
}
