package dev.plinth.server.rpc;

import io.grpc.Status;

/** Observes the calls of one method, for metrics and traces. Any thread may call it. */
public interface Meter {
    Meter NONE = new Meter() {};

    /**
     * Reports that a call begins, and returns the meter for that call's further events. A meter
     * that keeps no state for each call returns itself.
     */
    default Meter started(Headers headers) {
        return this;
    }

    /** A request has begun to arrive. */
    default void announced() {}

    /** A request is complete, with this size after decompression. */
    default void received(int bytes) {}

    default void sent(int bytes) {}

    /** Reports the end of a call, exactly once. */
    default void ended(Status status) {}

    static Meter both(Meter first, Meter second) {
        return new Meter() {
            @Override
            public Meter started(Headers headers) {
                return both(first.started(headers), second.started(headers));
            }

            @Override
            public void announced() {
                first.announced();
                second.announced();
            }

            @Override
            public void received(int bytes) {
                first.received(bytes);
                second.received(bytes);
            }

            @Override
            public void sent(int bytes) {
                first.sent(bytes);
                second.sent(bytes);
            }

            @Override
            public void ended(Status status) {
                first.ended(status);
                second.ended(status);
            }
        };
    }
}
