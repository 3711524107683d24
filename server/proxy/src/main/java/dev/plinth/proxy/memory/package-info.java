/**
 * Charges what members send to the gRPC proxy to the proxy's memory budget. A member may have far
 * more memory than the proxy, and so send what the proxy cannot hold.
 *
 * <p>A message that has begun to arrive cannot wait for memory, because gRPC collects it without
 * asking. So the proxy cancels the call to the member, waits for memory while it holds none, and
 * asks again.
 */
@NullMarked
package dev.plinth.proxy.memory;

import org.jspecify.annotations.NullMarked;
