package dev.plinth.server.rpc;

/** A tracer of a call that can make its messages wait before their clients have sent them. */
public interface MessageAdmission {
    /**
     * Called on the event loop when a message has announced its length.
     *
     * @param hasArrived whether all of it is there already
     * @param admitted run this when a message that had to wait may arrive; any thread
     * @return false if the message must wait
     */
    boolean admits(int messageBytes, boolean hasArrived, Runnable admitted);
}
