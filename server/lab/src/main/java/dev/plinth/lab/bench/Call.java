package dev.plinth.lab.bench;

import dev.plinth.lab.load.UnreadResponses;
import io.grpc.MethodDescriptor;

/**
 * A call to make.
 *
 * @param <Q> type of the request
 * @param method made by {@link UnreadResponses}
 * @param kind number of the report's section that the call belongs to, from 0
 */
record Call<Q>(MethodDescriptor<Q, Boolean> method, Q request, int kind) {}
