package dev.plinth.server.rpc;

import io.grpc.MethodDescriptor;

/** A gRPC method that the server offers, with the handler that starts its calls. */
public record ServedMethod(MethodDescriptor<?, ?> descriptor, Call.Handler handler) {}
