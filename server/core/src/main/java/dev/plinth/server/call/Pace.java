package dev.plinth.server.call;

/** Limits the speed of a long response to that of its receiver. */
public interface Pace {
    /**
     * Waits until there is room for more data.
     *
     * @return false if the receiver has disconnected
     */
    boolean awaitRoom() throws InterruptedException;
}
