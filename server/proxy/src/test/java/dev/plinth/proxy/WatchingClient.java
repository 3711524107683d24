package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCancelRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchProgressRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A client's stream of watches. It records short descriptions of the responses. */
final class WatchingClient {
    private final ClientCall<WatchRequest, WatchResponse> call;
    private final List<String> heard = new ArrayList<>();
    private @Nullable Status end;

    /**
     * @param messages how many it accepts before {@link #take}
     */
    WatchingClient(Channel proxy, int messages) {
        call = proxy.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(WatchResponse response) {
                        heard.add(text(response));
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        end = status;
                    }
                },
                new Metadata());
        call.request(messages);
    }

    private static String text(WatchResponse response) {
        StringBuilder text = new StringBuilder();
        text.append(response.getWatchId()).append('@').append(response.getHeader().getRevision());
        if (response.getCreated()) {
            text.append(" created");
        }
        if (response.getFragment()) {
            text.append(" fragment");
        }
        if (response.getCanceled()) {
            text.append(" canceled");
        }
        if (!response.getCancelReason().isEmpty()) {
            text.append(": ").append(response.getCancelReason());
        }
        if (response.getCompactRevision() > 0) {
            text.append(" compacted ").append(response.getCompactRevision());
        }
        response.getEventsList()
                .forEach(event -> text.append(' ').append(event.getKv().getModRevision()));
        return text.toString();
    }

    void watch(String key, long startRevision) {
        call.sendMessage(
                WatchRequest.newBuilder()
                        .setCreateRequest(
                                WatchCreateRequest.newBuilder()
                                        .setKey(ByteString.copyFromUtf8(key))
                                        .setStartRevision(startRevision))
                        .build());
    }

    void watchWithPrevious(String key) {
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setPrevKv(true);
        call.sendMessage(WatchRequest.newBuilder().setCreateRequest(create).build());
    }

    void cancel(long id) {
        call.sendMessage(
                WatchRequest.newBuilder()
                        .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(id))
                        .build());
    }

    void askProgress() {
        call.sendMessage(
                WatchRequest.newBuilder()
                        .setProgressRequest(WatchProgressRequest.getDefaultInstance())
                        .build());
    }

    void take(int messages) {
        call.request(messages);
    }

    void leave() {
        call.cancel("the test is over", null);
    }

    /** The responses since the last call. */
    List<String> heard() {
        List<String> news = List.copyOf(heard);
        heard.clear();
        return news;
    }

    @Nullable Status end() {
        return end;
    }
}
