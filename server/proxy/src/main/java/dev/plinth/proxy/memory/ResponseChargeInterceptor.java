package dev.plinth.proxy.memory;

import dev.plinth.server.clients.encoding.RequestItems;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;

/**
 * Charges a member's response to the client's {@link ResponseCharge}. The streams of watches and
 * renewals serve many clients, and are left out. Any thread.
 *
 * @param hasNamespace whether each key-value pair is copied without its prefix
 */
public record ResponseChargeInterceptor(boolean hasNamespace, StreamWindows windows)
        implements ClientInterceptor {
    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(
            MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        ResponseCharge charge = ResponseCharge.CURRENT.get();
        if (charge == null || !method.getType().clientSendsOneMessage()) {
            return next.newCall(method, options);
        }
        int bytesPerItem = (hasNamespace ? 2 : 1) * RequestItems.DECODED_BYTES;
        return new ChargedCall<>(next, method, options, charge, windows, bytesPerItem);
    }
}
