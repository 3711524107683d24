package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Guards the work of a put. A failure lists the sites; lower a limit when a change allows it. */
class CountsIT {
    private static final String LIMITS = "--max-copies=12 --max-objects=62 --max-switches=25";

    @TempDir Path dir;

    private PeerCommandRun count(String server, String flags) {
        List<String> words =
                new ArrayList<>(List.of("counts", "--peer=a=" + server, "--dir=" + dir));
        words.addAll(List.of(flags.split(" ")));
        return PeerCommandRun.of(words);
    }

    @Test
    void aPutStaysWithinItsLimits() {
        // After one slow sync, members would exchange more messages for 10 s. Other tests cause
        // such syncs.
        String server = Launcher.program() + " server --hide-slow-disk=false";
        PeerCommandRun run = count(server, "--puts=300 --sites " + LIMITS);
        assertThat(run.exitCode()).as(run.out() + run.err()).isZero();
        assertThat(dir).as("the data is deleted").isEmptyDirectory();
    }

    /** No server can do with these, so a counter that sees nothing fails here. */
    @Test
    void eachCountAboveItsLimitIsNamed() {
        PeerCommandRun run =
                count(
                        Launcher.program() + " server",
                        "--tls --puts=30 --max-copies=5.5 --max-objects=1 --max-switches=2");
        assertThat(run.exitCode()).as(run.out() + run.err()).isOne();
        assertThat(run.out())
                .as(run.err())
                .contains("above --max-copies=5.5", "above --max-objects", "above --max-switches");
    }

    @Test
    void refusesAServerThatCannotCountAndALimitThatIsNoNumber() {
        assertThat(count(Peers.etcd().toString(), "--puts=1").err()).contains("does not count");
        assertThat(count("unused", "--max-copies=few").err()).contains("takes a number");
    }
}
