package dev.plinth.lab.bench;

import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/**
 * A call to make.
 *
 * @param <Q> type of the request
 * @param method made by {@link #unread}, which skips the responses
 * @param kind number of the report's section that the call belongs to, from 0
 */
record Call<Q>(MethodDescriptor<Q, Boolean> method, Q request, int kind) {
    private static final MethodDescriptor.Marshaller<Boolean> SKIP =
            new MethodDescriptor.Marshaller<>() {
                @Override
                public InputStream stream(Boolean response) {
                    throw new UnsupportedOperationException("answers are only read here");
                }

                @Override
                public Boolean parse(InputStream stream) {
                    try {
                        stream.close();
                        return Boolean.TRUE;
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                }
            };

    /** A method whose responses are read, but not decoded. */
    static <Q> MethodDescriptor<Q, Boolean> unread(MethodDescriptor<Q, ?> method) {
        return method.toBuilder(method.getRequestMarshaller(), SKIP).build();
    }
}
