package dev.plinth.server.rpc;

import io.grpc.Status;

/** Observes the calls of one method, for metrics and traces. Any thread may call it. */
public interface Meter {
    Meter NONE = new Meter() {};

    /**
     * Reports that a call begins, and returns the meter for that call's further events. A meter
     * that keeps no state for each call returns itself.
     */
    default Meter onCallStarted(Headers headers) {
        return this;
    }

    /** A request has begun to arrive. */
    default void onRequestAnnounced() {}

    /** A request is complete, with this size after decompression. */
    default void onRequestReceived(int bytes) {}

    default void onResponseSent(int bytes) {}

    /** Reports the end of a call, exactly once. */
    default void onCallEnded(Status status) {}

    static Meter both(Meter first, Meter second) {
        return new Meter() {
            @Override
            public Meter onCallStarted(Headers headers) {
                return both(first.onCallStarted(headers), second.onCallStarted(headers));
            }

            @Override
            public void onRequestAnnounced() {
                first.onRequestAnnounced();
                second.onRequestAnnounced();
            }

            @Override
            public void onRequestReceived(int bytes) {
                first.onRequestReceived(bytes);
                second.onRequestReceived(bytes);
            }

            @Override
            public void onResponseSent(int bytes) {
                first.onResponseSent(bytes);
                second.onResponseSent(bytes);
            }

            @Override
            public void onCallEnded(Status status) {
                first.onCallEnded(status);
                second.onCallEnded(status);
            }
        };
    }
}
