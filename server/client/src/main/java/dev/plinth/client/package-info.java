/**
 * A client for the etcd API. It works with Plinth and etcd servers.
 *
 * <p>Start with {@link dev.plinth.client.PlinthClient}. Requests and results are immutable values
 * of this package; the API exposes no generated protobuf types. Every call has a blocking form,
 * made for virtual threads. Most calls for keys and leases also have one that returns a {@link
 * java.util.concurrent.CompletableFuture}. Failures are {@link dev.plinth.client.EtcdException}s;
 * the subclass tells them apart.
 *
 * <p>All types may be used by any thread unless stated otherwise. Callbacks run on virtual threads
 * of the client, so they may block. Dependent stages of futures run on such threads too, unless you
 * set another {@link dev.plinth.client.PlinthClient.Builder#executor}.
 */
@NullMarked
package dev.plinth.client;

import org.jspecify.annotations.NullMarked;
