package dev.plinth.lab.bench;

import dev.plinth.lab.load.SkippedResponses;
import io.grpc.MethodDescriptor;

/**
 * A gRPC call that a benchmark makes and times: its method and its request.
 *
 * @param method comes from {@link SkippedResponses}, so its responses are not decoded
 * @param kind the index of the report section in which this call is counted
 */
record BenchCall<Q>(MethodDescriptor<Q, Boolean> method, Q request, int kind) {}
