package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.result.RefusedException;

/**
 * While authentication is on, only a client that has logged in may send long requests or headers.
 * The services check permissions only when they have the whole request, so anybody could otherwise
 * occupy the memory budget. No call that works without a login needs a long request.
 */
public final class LoginRequirement {
    /** A request, and the headers of a call, may have this size without a login. */
    public static final int ANONYMOUS_BYTES_MAX = 64 << 10;

    private LoginRequirement() {}

    /** Wraps a method so that its calls are refused as the class comment says. */
    public static ServedMethod wrap(ServedMethod method, Callers callers) {
        Call.Handler handler = method.handler();
        return new ServedMethod(method.descriptor(), call -> start(call, handler, callers));
    }

    private static Call.Listener start(Call call, Call.Handler handler, Callers callers) {
        if (call.headers().estimatedBytes() > ANONYMOUS_BYTES_MAX) {
            try {
                // The headers have arrived already, so waiting for a token would save nothing.
                var _ = callers.tryCheckLogin(call);
            } catch (RefusedException refused) {
                call.close(ErrorMapping.status(refused));
                return Call.Listener.NONE;
            }
        }
        Call.Listener listener = handler.start(call);
        if (listener instanceof RequestReader reader) {
            reader.requireLoginForLongRequests(callers);
        }
        return listener;
    }
}
