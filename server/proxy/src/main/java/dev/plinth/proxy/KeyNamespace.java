package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;

/**
 * Implements the gRPC proxy's {@code --namespace}, a prefix for all keys. It adds the prefix to the
 * keys of requests, and removes it from the keys of responses. So clients only see the keys that
 * start with the prefix. If the prefix is empty, all messages stay unchanged. Thread-safe.
 */
final class KeyNamespace {
    private final ByteString prefix;
    private final ByteString prefixEnd;

    /**
     * @param prefix empty to show all keys
     */
    KeyNamespace(ByteString prefix) {
        this.prefix = prefix;
        this.prefixEnd = KeyBytes.prefixEnd(prefix);
    }

    boolean hasNoPrefix() {
        return prefix.isEmpty();
    }

    // ---------------------------------------------------------------- requests

    private ByteString withPrefix(ByteString key) {
        if (key.isEmpty()) {
            throw EtcdError.KEY_NOT_PROVIDED.status().asRuntimeException();
        }
        return prefix.concat(key);
    }

    /** Translates a range's end. One zero byte, which means no end, becomes the prefix's end. */
    private ByteString rangeEndWithPrefix(ByteString rangeEnd) {
        return rangeEnd.isEmpty()
                ? rangeEnd
                : rangeEnd.equals(KeyBytes.ZERO) ? prefixEnd : prefix.concat(rangeEnd);
    }

    RangeRequest withPrefix(RangeRequest request) {
        return hasNoPrefix()
                ? request
                : request.toBuilder()
                        .setKey(withPrefix(request.getKey()))
                        .setRangeEnd(rangeEndWithPrefix(request.getRangeEnd()))
                        .build();
    }

    PutRequest withPrefix(PutRequest request) {
        return hasNoPrefix()
                ? request
                : request.toBuilder().setKey(withPrefix(request.getKey())).build();
    }

    DeleteRangeRequest withPrefix(DeleteRangeRequest request) {
        return hasNoPrefix()
                ? request
                : request.toBuilder()
                        .setKey(withPrefix(request.getKey()))
                        .setRangeEnd(rangeEndWithPrefix(request.getRangeEnd()))
                        .build();
    }

    TxnRequest withPrefix(TxnRequest request) {
        if (hasNoPrefix()) {
            return request;
        }
        TxnRequest.Builder changed = request.toBuilder();
        for (Compare.Builder compare : changed.getCompareBuilderList()) {
            compare.setKey(withPrefix(compare.getKey()))
                    .setRangeEnd(rangeEndWithPrefix(compare.getRangeEnd()));
        }
        changed.getSuccessBuilderList().forEach(this::addPrefix);
        changed.getFailureBuilderList().forEach(this::addPrefix);
        return changed.build();
    }

    private void addPrefix(RequestOp.Builder operation) {
        switch (operation.getRequestCase()) {
            case REQUEST_RANGE ->
                    operation.setRequestRange(withPrefix(operation.getRequestRange()));
            case REQUEST_PUT -> operation.setRequestPut(withPrefix(operation.getRequestPut()));
            case REQUEST_DELETE_RANGE ->
                    operation.setRequestDeleteRange(withPrefix(operation.getRequestDeleteRange()));
            case REQUEST_TXN -> operation.setRequestTxn(withPrefix(operation.getRequestTxn()));
            case REQUEST_NOT_SET -> {}
        }
    }

    /** Translates a request for a watch. An empty key means the lowest one, as on a server. */
    WatchRequest withPrefix(WatchRequest request) {
        if (hasNoPrefix() || !request.hasCreateRequest()) {
            return request;
        }
        WatchCreateRequest create = request.getCreateRequest();
        return request.toBuilder()
                .setCreateRequest(
                        create.toBuilder()
                                .setKey(
                                        withPrefix(
                                                create.getKey().isEmpty()
                                                        ? KeyBytes.ZERO
                                                        : create.getKey()))
                                .setRangeEnd(rangeEndWithPrefix(create.getRangeEnd())))
                .build();
    }

    // -------------------------------------------------------------- responses

    private ByteString withoutPrefix(ByteString key) {
        return key.startsWith(prefix) ? key.substring(prefix.size()) : key;
    }

    private void removePrefix(KeyValue.Builder pair) {
        pair.setKey(withoutPrefix(pair.getKey()));
    }

    RangeResponse withoutPrefix(RangeResponse response) {
        if (hasNoPrefix() || response.getKvsCount() == 0) {
            return response;
        }
        RangeResponse.Builder changed = response.toBuilder();
        changed.getKvsBuilderList().forEach(this::removePrefix);
        return changed.build();
    }

    PutResponse withoutPrefix(PutResponse response) {
        if (hasNoPrefix() || !response.hasPrevKv()) {
            return response;
        }
        PutResponse.Builder changed = response.toBuilder();
        removePrefix(changed.getPrevKvBuilder());
        return changed.build();
    }

    DeleteRangeResponse withoutPrefix(DeleteRangeResponse response) {
        if (hasNoPrefix() || response.getPrevKvsCount() == 0) {
            return response;
        }
        DeleteRangeResponse.Builder changed = response.toBuilder();
        changed.getPrevKvsBuilderList().forEach(this::removePrefix);
        return changed.build();
    }

    TxnResponse withoutPrefix(TxnResponse response) {
        if (hasNoPrefix()) {
            return response;
        }
        TxnResponse.Builder changed = response.toBuilder();
        changed.getResponsesBuilderList().forEach(this::removePrefix);
        return changed.build();
    }

    private void removePrefix(ResponseOp.Builder response) {
        switch (response.getResponseCase()) {
            case RESPONSE_RANGE ->
                    response.setResponseRange(withoutPrefix(response.getResponseRange()));
            case RESPONSE_PUT -> response.setResponsePut(withoutPrefix(response.getResponsePut()));
            case RESPONSE_DELETE_RANGE ->
                    response.setResponseDeleteRange(
                            withoutPrefix(response.getResponseDeleteRange()));
            case RESPONSE_TXN -> response.setResponseTxn(withoutPrefix(response.getResponseTxn()));
            case RESPONSE_NOT_SET -> {}
        }
    }

    WatchResponse withoutPrefix(WatchResponse response) {
        if (hasNoPrefix() || response.getEventsCount() == 0) {
            return response;
        }
        WatchResponse.Builder changed = response.toBuilder();
        for (Event.Builder event : changed.getEventsBuilderList()) {
            removePrefix(event.getKvBuilder());
            if (event.hasPrevKv()) {
                removePrefix(event.getPrevKvBuilder());
            }
        }
        return changed.build();
    }

    /** Translates the keys of a lease, and omits those that clients must not see. */
    LeaseTimeToLiveResponse withoutPrefix(LeaseTimeToLiveResponse response) {
        if (hasNoPrefix()) {
            return response;
        }
        LeaseTimeToLiveResponse.Builder changed = response.toBuilder().clearKeys();
        response.getKeysList().stream()
                .filter(key -> key.startsWith(prefix))
                .map(this::withoutPrefix)
                .forEach(changed::addKeys);
        return changed.build();
    }
}
