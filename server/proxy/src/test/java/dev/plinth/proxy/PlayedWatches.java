package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;

/**
 * A fake watch service. The test decides what it answers. With {@link ClusterDouble}, everything
 * runs on the test's thread.
 */
final class PlayedWatches extends WatchGrpc.WatchImplBase {
    /** A stream and all requests on it. */
    record Line(
            String token, StreamObserver<WatchResponse> responses, List<WatchRequest> requests) {
        private static WatchResponse.Builder answer(long revision, long id) {
            return WatchResponse.newBuilder()
                    .setHeader(ResponseHeader.newBuilder().setRevision(revision))
                    .setWatchId(id);
        }

        void created(long revision, long id) {
            responses.onNext(answer(revision, id).setCreated(true).build());
        }

        void refused(long revision, String reason) {
            responses.onNext(
                    answer(revision, -1)
                            .setCreated(true)
                            .setCanceled(true)
                            .setCancelReason(reason)
                            .build());
        }

        void compacted(long revision, long id, long oldest) {
            responses.onNext(
                    answer(revision, id).setCanceled(true).setCompactRevision(oldest).build());
        }

        /** Sends changes of a key at these revisions. */
        void changed(long revision, long id, long... revisions) {
            send(answer(revision, id), revisions);
        }

        /** The same, as a fragment that another one follows. */
        void fragment(long revision, long id, long... revisions) {
            send(answer(revision, id).setFragment(true), revisions);
        }

        /** Sends one change with a value of this length, unless the proxy has ended the stream. */
        void changedTo(int valueBytes, long revision, long id, boolean isFragment) {
            if (((ServerCallStreamObserver<WatchResponse>) responses).isCancelled()) {
                return;
            }
            KeyValue.Builder pair =
                    KeyValue.newBuilder()
                            .setModRevision(revision)
                            .setValue(ByteString.copyFrom(new byte[valueBytes]));
            responses.onNext(
                    answer(revision, id)
                            .setFragment(isFragment)
                            .addEvents(Event.newBuilder().setKv(pair))
                            .build());
        }

        private void send(WatchResponse.Builder response, long... revisions) {
            for (long changed : revisions) {
                response.addEvents(
                        Event.newBuilder()
                                .setKv(
                                        KeyValue.newBuilder()
                                                .setKey(ByteString.copyFromUtf8("k"))
                                                .setModRevision(changed)));
            }
            responses.onNext(response.build());
        }

        void upToDate(long revision, long id) {
            responses.onNext(answer(revision, id).build());
        }
    }

    private final List<Line> lines = new ArrayList<>();

    List<Line> lines() {
        return lines;
    }

    Line line() {
        return lines.getLast();
    }

    @Override
    public StreamObserver<WatchRequest> watch(StreamObserver<WatchResponse> responses) {
        Line line = new Line(ClientIdentity.current().token(), responses, new ArrayList<>());
        lines.add(line);
        return new StreamObserver<>() {
            @Override
            public void onNext(WatchRequest request) {
                line.requests().add(request);
            }

            @Override
            public void onError(Throwable failure) {}

            @Override
            public void onCompleted() {}
        };
    }
}
