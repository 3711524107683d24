package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.compare.Footprint.Resident;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench idle}: measures the memory of a member that has just started and has no data and no
 * clients. A <em>peer</em> is one of the servers that are compared.
 */
final class IdleCommand extends PeerMeasurement {
    private static final List<Figure<Resident>> FIGURES =
            List.of(
                    new Figure<>("resident, MB", Resident::total),
                    new Figure<>("anonymous, MB", Resident::anonymous));

    private final PeerFlags peerFlags;
    private final int rounds;
    private final int seconds;

    private IdleCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        rounds = flags.count("rounds", /* min= */ 1);
        seconds = flags.count("seconds", /* min= */ 0);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "idle",
                        "Measures the memory of a member that has just started",
                        """
                        Starts the servers without data in each round, waits, and reads their memory. Prints
                        medians, (lowest-highest), and ratios to the first peer. Anonymous memory is
                        RssAnon + RssShmem: resident memory without mapped files.
                        """);
        command.flags(
                Flag.count("rounds", 5, "Measured rounds"),
                Flag.count("seconds", 5, "How long to wait once all are ready"));
        return withMeasurement(command, console, IdleCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Map<String, List<Resident>> results = new LinkedHashMap<>();
        for (int round = 1; round <= rounds; round++) {
            progress("round " + round + " of " + rounds);
            try (PeerFlags.RunningPeers running = peerFlags.startAll(/* members= */ 1)) {
                sleep(Duration.ofSeconds(seconds));
                for (PeerCluster peer : running.peers()) {
                    results.computeIfAbsent(peer.name(), _ -> new ArrayList<>())
                            .add(Resident.of(peer.members().getFirst()));
                }
            }
        }
        String title =
                String.format(
                        Locale.ROOT, "a new member, idle for %d s, %d rounds", seconds, rounds);
        print(title, FIGURES, results);
    }
}
