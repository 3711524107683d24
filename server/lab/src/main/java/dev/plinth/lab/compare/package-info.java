/**
 * The commands of {@code plinth bench} that start the servers themselves and compare them: {@code
 * compare}, {@code go-client}, {@code counts}, {@code ctl}, {@code round-trips}, {@code replica},
 * {@code footprint}, {@code idle}, {@code scale}, {@code watches}, {@code disturbance}, {@code
 * catch-up}, {@code starvation} and {@code kubernetes}. The load comes from outside, through gRPC,
 * so any server that speaks etcd's protocol can take part. Except for {@code kubernetes} and {@code
 * round-trips}, one thread generates it, so that it costs each server the same CPU time.
 */
@NullMarked
package dev.plinth.lab.compare;

import org.jspecify.annotations.NullMarked;
