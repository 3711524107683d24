/**
 * The server's abstraction of a call, and the gRPC protocol on the streams of {@link
 * dev.plinth.server.http2}. Services see only a {@link dev.plinth.server.rpc.Call}, whether it has
 * come over gRPC, through the JSON gateway or from this process.
 *
 * <p>{@link dev.plinth.server.rpc.GrpcRequestHandler} finds the method of a request, and {@link
 * dev.plinth.server.rpc.GrpcCall} runs the call. A call whose requests are compressed with gzip
 * gets compressed responses, as in etcd.
 */
@NullMarked
package dev.plinth.server.rpc;

import org.jspecify.annotations.NullMarked;
