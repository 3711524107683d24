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
 * Implements the gRPC proxy's {@code --namespace}, a prefix for all keys. The methods named {@code
 * in} add the prefix to the keys of requests, and those named {@code out} remove it from the keys
 * of responses. So clients only see the keys that start with it. If the prefix is empty, all
 * messages stay unchanged. Thread-safe.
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

    /** Whether clients see all keys, because the prefix is empty. */
    boolean isWhole() {
        return prefix.isEmpty();
    }

    // ---------------------------------------------------------------- requests

    private ByteString in(ByteString key) {
        if (key.isEmpty()) {
            throw EtcdError.KEY_NOT_PROVIDED.status().asRuntimeException();
        }
        return prefix.concat(key);
    }

    /** Translates a range's end. One zero byte, which means no end, becomes the prefix's end. */
    private ByteString endIn(ByteString rangeEnd) {
        return rangeEnd.isEmpty()
                ? rangeEnd
                : rangeEnd.equals(KeyBytes.ZERO) ? prefixEnd : prefix.concat(rangeEnd);
    }

    RangeRequest in(RangeRequest request) {
        return isWhole()
                ? request
                : request.toBuilder()
                        .setKey(in(request.getKey()))
                        .setRangeEnd(endIn(request.getRangeEnd()))
                        .build();
    }

    PutRequest in(PutRequest request) {
        return isWhole() ? request : request.toBuilder().setKey(in(request.getKey())).build();
    }

    DeleteRangeRequest in(DeleteRangeRequest request) {
        return isWhole()
                ? request
                : request.toBuilder()
                        .setKey(in(request.getKey()))
                        .setRangeEnd(endIn(request.getRangeEnd()))
                        .build();
    }

    TxnRequest in(TxnRequest request) {
        if (isWhole()) {
            return request;
        }
        TxnRequest.Builder changed = request.toBuilder();
        for (Compare.Builder compare : changed.getCompareBuilderList()) {
            compare.setKey(in(compare.getKey())).setRangeEnd(endIn(compare.getRangeEnd()));
        }
        changed.getSuccessBuilderList().forEach(this::addPrefix);
        changed.getFailureBuilderList().forEach(this::addPrefix);
        return changed.build();
    }

    private void addPrefix(RequestOp.Builder operation) {
        switch (operation.getRequestCase()) {
            case REQUEST_RANGE -> operation.setRequestRange(in(operation.getRequestRange()));
            case REQUEST_PUT -> operation.setRequestPut(in(operation.getRequestPut()));
            case REQUEST_DELETE_RANGE ->
                    operation.setRequestDeleteRange(in(operation.getRequestDeleteRange()));
            case REQUEST_TXN -> operation.setRequestTxn(in(operation.getRequestTxn()));
            case REQUEST_NOT_SET -> {}
        }
    }

    /** Translates a request for a watch. An empty key means the lowest one, as on a server. */
    WatchRequest in(WatchRequest request) {
        if (isWhole() || !request.hasCreateRequest()) {
            return request;
        }
        WatchCreateRequest create = request.getCreateRequest();
        return request.toBuilder()
                .setCreateRequest(
                        create.toBuilder()
                                .setKey(
                                        in(
                                                create.getKey().isEmpty()
                                                        ? KeyBytes.ZERO
                                                        : create.getKey()))
                                .setRangeEnd(endIn(create.getRangeEnd())))
                .build();
    }

    // -------------------------------------------------------------- responses

    private ByteString out(ByteString key) {
        return key.startsWith(prefix) ? key.substring(prefix.size()) : key;
    }

    private void removePrefix(KeyValue.Builder pair) {
        pair.setKey(out(pair.getKey()));
    }

    RangeResponse out(RangeResponse response) {
        if (isWhole() || response.getKvsCount() == 0) {
            return response;
        }
        RangeResponse.Builder changed = response.toBuilder();
        changed.getKvsBuilderList().forEach(this::removePrefix);
        return changed.build();
    }

    PutResponse out(PutResponse response) {
        if (isWhole() || !response.hasPrevKv()) {
            return response;
        }
        PutResponse.Builder changed = response.toBuilder();
        removePrefix(changed.getPrevKvBuilder());
        return changed.build();
    }

    DeleteRangeResponse out(DeleteRangeResponse response) {
        if (isWhole() || response.getPrevKvsCount() == 0) {
            return response;
        }
        DeleteRangeResponse.Builder changed = response.toBuilder();
        changed.getPrevKvsBuilderList().forEach(this::removePrefix);
        return changed.build();
    }

    TxnResponse out(TxnResponse response) {
        if (isWhole()) {
            return response;
        }
        TxnResponse.Builder changed = response.toBuilder();
        changed.getResponsesBuilderList().forEach(this::removePrefix);
        return changed.build();
    }

    private void removePrefix(ResponseOp.Builder response) {
        switch (response.getResponseCase()) {
            case RESPONSE_RANGE -> response.setResponseRange(out(response.getResponseRange()));
            case RESPONSE_PUT -> response.setResponsePut(out(response.getResponsePut()));
            case RESPONSE_DELETE_RANGE ->
                    response.setResponseDeleteRange(out(response.getResponseDeleteRange()));
            case RESPONSE_TXN -> response.setResponseTxn(out(response.getResponseTxn()));
            case RESPONSE_NOT_SET -> {}
        }
    }

    WatchResponse out(WatchResponse response) {
        if (isWhole() || response.getEventsCount() == 0) {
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
    LeaseTimeToLiveResponse out(LeaseTimeToLiveResponse response) {
        if (isWhole()) {
            return response;
        }
        LeaseTimeToLiveResponse.Builder changed = response.toBuilder().clearKeys();
        response.getKeysList().stream()
                .filter(key -> key.startsWith(prefix))
                .map(this::out)
                .forEach(changed::addKeys);
        return changed.build();
    }
}
