package dev.plinth.server.sim.admission;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.MethodDescriptor;

/**
 * What a client asks for.
 *
 * @param pairs how many pairs or events the responses must have together
 */
record Request(
        String name, MethodDescriptor<?, ?> method, byte[] bytes, int pairs, Counter counter) {
    /** Counts the pairs or events of one response. */
    interface Counter {
        int pairsIn(byte[] response) throws InvalidProtocolBufferException;
    }
}
