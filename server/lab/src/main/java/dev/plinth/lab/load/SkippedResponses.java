package dev.plinth.lab.load;

import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/** Spares a client the decoding of responses that a measurement does not look at. */
public final class SkippedResponses {
    private static final MethodDescriptor.Marshaller<Boolean> SKIP =
            new MethodDescriptor.Marshaller<>() {
                @Override
                public InputStream stream(Boolean response) {
                    throw new UnsupportedOperationException("responses are only read here");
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

    private SkippedResponses() {}

    /** Returns a copy of the method whose responses are read, but not decoded. */
    public static <Q> MethodDescriptor<Q, Boolean> of(MethodDescriptor<Q, ?> method) {
        return method.toBuilder(method.getRequestMarshaller(), SKIP).build();
    }
}
