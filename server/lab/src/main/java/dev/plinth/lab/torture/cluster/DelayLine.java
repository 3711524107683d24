package dev.plinth.lab.torture.cluster;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * The queue in which a {@link PeerProxy} holds back the bytes of one direction of a connection, to
 * simulate a delay. The bytes keep their order, also when the delay shrinks. One thread adds bytes,
 * and another one takes them.
 */
final class DelayLine {
    /**
     * How many bytes the queue holds. Beyond that, {@link #add} blocks, as a sender does when the
     * TCP window is full.
     */
    private static final int WINDOW_BYTES = 1 << 20;

    private record Piece(byte[] bytes, long dueNanos) {}

    private final BlockingQueue<Piece> pieces = new LinkedBlockingQueue<>();
    private final Semaphore window = new Semaphore(WINDOW_BYTES);

    /** Adds bytes. An empty array stands for the end of the connection. */
    void add(byte[] bytes, long delayNanos) throws InterruptedException {
        window.acquire(bytes.length);
        pieces.add(new Piece(bytes, System.nanoTime() + delayNanos));
    }

    /** Waits until the next bytes are due, and returns them. */
    byte[] take() throws InterruptedException {
        Piece piece = pieces.take();
        TimeUnit.NANOSECONDS.sleep(piece.dueNanos - System.nanoTime());
        window.release(piece.bytes.length);
        return piece.bytes;
    }
}
