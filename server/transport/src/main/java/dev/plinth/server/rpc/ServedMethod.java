package dev.plinth.server.rpc;

import io.grpc.MethodDescriptor;

/** A method, and what takes its calls. */
public record ServedMethod(MethodDescriptor<?, ?> descriptor, Call.Handler handler) {}
