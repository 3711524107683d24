/**
 * Calls, and gRPC's protocol on the streams of {@link dev.plinth.server.http2}. Services see only a
 * {@link dev.plinth.server.rpc.Call}, whichever way it has come.
 *
 * <p>{@link dev.plinth.server.rpc.GrpcRequests} finds the method of a request, and {@link
 * dev.plinth.server.rpc.GrpcCall} runs it. A call whose requests are compressed with gzip gets such
 * responses, as in etcd.
 */
@NullMarked
package dev.plinth.server.rpc;

import org.jspecify.annotations.NullMarked;
