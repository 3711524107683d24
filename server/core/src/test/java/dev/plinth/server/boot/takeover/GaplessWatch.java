package dev.plinth.server.boot.takeover;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A watch that resumes by the rules of etcd's Go client, and fails where that would give up. */
final class GaplessWatch implements StreamObserver<WatchResponse>, AutoCloseable {
    private static final long LIMIT_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Channel channel;
    private final String prefix;
    private final List<Long> revisions = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();
    private long next;
    private int created;
    private boolean isClosed;

    /** Watches the keys below a prefix that ends with a slash, from a revision on. */
    GaplessWatch(Channel channel, String prefix, long revision) {
        this.channel = channel;
        this.prefix = prefix;
        this.next = revision;
        open();
    }

    private synchronized void open() {
        WatchCreateRequest.Builder watch =
                WatchCreateRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(prefix))
                        .setRangeEnd(ByteString.copyFromUtf8(prefix.replace('/', '0')))
                        .setProgressNotify(true)
                        .setStartRevision(next);
        WatchGrpc.newStub(channel)
                .withWaitForReady()
                .watch(this)
                .onNext(WatchRequest.newBuilder().setCreateRequest(watch).build());
    }

    @Override
    public synchronized void onNext(WatchResponse response) {
        if (response.getCanceled()) {
            failures.add(response.toString());
        } else if (response.getCreated()) {
            created++;
        } else if (response.getEventsCount() == 0) {
            next = response.getHeader().getRevision() + 1;
        } else {
            response.getEventsList()
                    .forEach(event -> revisions.add(event.getKv().getModRevision()));
            next = revisions.getLast() + 1;
        }
        notifyAll();
    }

    @Override
    public synchronized void onError(Throwable failure) {
        Status.Code code = Status.fromThrowable(failure).getCode();
        if (!isClosed && (code == Status.Code.UNAVAILABLE || code == Status.Code.INTERNAL)) {
            open();
        } else {
            failures.add(failure.toString());
            notifyAll();
        }
    }

    @Override
    public void onCompleted() {
        onError(Status.CANCELLED.asException());
    }

    /** Waits until the watch was created so many times, and has an event of this revision. */
    synchronized List<Long> await(int creations, long revision) throws InterruptedException {
        long end = System.nanoTime() + LIMIT_NANOS;
        while (failures.isEmpty()
                && (created < creations || (revision > 0 && !revisions.contains(revision)))) {
            if (end - System.nanoTime() <= 0) {
                throw new AssertionError("created " + created + " times, and waits for " + next);
            }
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        if (!failures.isEmpty()) {
            throw new AssertionError("the watch has ended: " + failures);
        }
        return List.copyOf(revisions);
    }

    /** The call ends with its channel. */
    @Override
    public synchronized void close() {
        isClosed = true;
    }
}
