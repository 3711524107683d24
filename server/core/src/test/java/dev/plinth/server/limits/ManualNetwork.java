package dev.plinth.server.limits;

import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.Clock;
import io.netty.channel.Channel;
import io.netty.channel.ManualIoEventLoop;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.local.LocalIoHandler;
import io.netty.util.concurrent.MockTicker;
import io.netty.util.concurrent.Promise;
import io.netty.util.concurrent.Ticker;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** The way to other members, without sockets. The test decides what becomes of each attempt. */
final class ManualNetwork {
    /** An attempt to connect. */
    record Dial(Promise<Channel> outcome, Sockets.Initializer setUp) {
        void fail() {
            outcome.setFailure(new IOException("no route to host"));
        }

        EmbeddedChannel accept() throws Exception {
            EmbeddedChannel connection =
                    new EmbeddedChannel(/* register= */ false, /* hasDisconnect= */ false);
            setUp.addHandlers(connection);
            connection.register();
            outcome.setSuccess(connection);
            return connection;
        }
    }

    private final MockTicker ticker = Ticker.newMockTicker();
    private final ManualIoEventLoop loop =
            new ManualIoEventLoop(
                    null, Thread.currentThread(), LocalIoHandler.newFactory(), ticker);

    final Clock clock = TestClock.ofNanos(ticker::nanoTime);
    final List<Dial> dials = new ArrayList<>();
    final PeerDialer dialer =
            new PeerDialer(
                    loop,
                    (_, _, _, setUp) -> {
                        dials.add(new Dial(loop.newPromise(), setUp));
                        return dials.getLast().outcome();
                    },
                    /* tls= */ null,
                    PeerTimeouts.DEFAULT,
                    /* pathPrefix= */ "",
                    /* sharedPool= */ null);

    /** Runs the tasks that are due. */
    void settle() {
        while (loop.runNow() > 0) {
            // A task may add others.
        }
    }

    /** Runs tasks until another thread has begun to connect. */
    void awaitDial() {
        while (dials.isEmpty()) {
            var _ = loop.run(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    /** Lets this time pass, except for its last nanosecond. */
    void passAlmost(Duration time) {
        pass(time.toNanos() - 1);
    }

    void pass(long nanos) {
        settle();
        ticker.advance(nanos, TimeUnit.NANOSECONDS);
        settle();
    }
}
