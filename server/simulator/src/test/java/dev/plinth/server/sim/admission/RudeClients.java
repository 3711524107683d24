package dev.plinth.server.sim.admission;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.admission.ClientPort.Connection;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * Clients that come in groups, and misbehave in the same way: they pause within a request or a
 * response, cancel at any moment, or vanish and leave their calls open. Nothing is promised to
 * them. Other groups only read slowly, and a member must not end their calls.
 */
final class RudeClients {
    private static final int GROUP_CALLS_MAX = 10;

    private final Timeline time;
    private final RandomGenerator random;
    private final Requests requests;
    private int calls;
    private int evictions;

    RudeClients(Timeline time, RandomGenerator random, Requests requests) {
        this.time = time;
        this.random = random;
        this.requests = requests;
    }

    /** How many calls they have begun. */
    int calls() {
        return calls;
    }

    /** How many of them a member has ended for their memory. */
    int evictions() {
        return evictions;
    }

    /** Begins the calls of one group, on one connection or each on its own. */
    void sendGroup(ClientPort port) {
        Connection shared = port.connect();
        Supplier<Connection> connections = random.nextInt(3) == 0 ? () -> shared : port::connect;
        int kind = random.nextInt(10);
        boolean vanishes = random.nextBoolean();
        for (int i = 1 + random.nextInt(GROUP_CALLS_MAX); i > 0; i--) {
            Connection connection = connections.get();
            switch (kind) {
                case 0, 1, 2, 3 -> pauseReading(connection, vanishes);
                case 4, 5 -> pauseSending(connection, vanishes);
                case 6, 7 -> readSlowly(connection);
                default -> cancelSoon(connection);
            }
        }
    }

    private void pauseReading(Connection connection, boolean vanishes) {
        long bytes = random.nextBoolean() ? random.nextInt(2) << 16 : random.nextInt(600_000);
        Request request = random.nextInt(5) == 0 ? requests.any() : requests.longRead();
        pause(start(request, connection, Conduct.PROMPT.takingOnly(bytes)), vanishes);
    }

    private void readSlowly(Connection connection) {
        int window = (64 << 10) << random.nextInt(5);
        int rate = Conduct.BYTES_PER_SECOND_MIN << random.nextInt(3);
        var _ = start(requests.longRead(), connection, Conduct.PROMPT.readingThrough(window, rate));
    }

    private void pauseSending(Connection connection, boolean vanishes) {
        Request request = requests.longestWrite();
        int length = request.bytes().length;
        long bytes = random.nextInt(3) == 0 ? length : random.nextInt(length);
        pause(start(request, connection, Conduct.PROMPT.sendingOnly(bytes)), vanishes);
    }

    private void pause(SimulatedCall call, boolean vanishes) {
        if (!vanishes) {
            Runnable end = random.nextInt(3) == 0 ? call::resume : call::cancel;
            time.after(random.nextLong(6 * SimulationOptions.SECOND), end);
        }
    }

    /** The delay is spread over the time scales of all steps of a call. */
    private void cancelSoon(Connection connection) {
        Conduct conduct = random.nextInt(4) == 0 ? Conduct.SLOW : Conduct.PROMPT;
        SimulatedCall call = start(requests.any(), connection, conduct);
        time.after(random.nextLong(1L << (16 + random.nextInt(16))), call::cancel);
    }

    private SimulatedCall start(Request request, Connection connection, Conduct conduct) {
        SimulatedCall call =
                new SimulatedCall(
                        "rude call " + ++calls,
                        request,
                        connection,
                        conduct,
                        ended -> evictions += ended.isEvicted() ? 1 : 0);
        call.start();
        return call;
    }
}
