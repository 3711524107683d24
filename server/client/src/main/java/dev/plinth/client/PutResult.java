package dev.plinth.client;

import dev.plinth.api.etcdserverpb.PutResponse;
import java.util.Optional;

/**
 * The result of a {@link Put}.
 *
 * @param header has the revision of the write
 * @param previous the previous item, if the request asked for it and the key existed
 */
public record PutResult(Header header, Optional<KeyValue> previous) implements OpResult {
    static PutResult of(PutResponse response, Namespace namespace) {
        return new PutResult(
                Header.of(response.getHeader()),
                response.hasPrevKv()
                        ? Optional.of(KeyValue.of(response.getPrevKv(), namespace))
                        : Optional.empty());
    }
}
