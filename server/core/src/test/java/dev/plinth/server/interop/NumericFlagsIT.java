package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Peers;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Compares which numbers and durations the real etcd and Plinth accept, flag by flag, and how they
 * refuse the others. {@code --version} makes etcd exit after it has read its flags.
 */
class NumericFlagsIT {
    private static final String ACCEPTED = "accepted";

    /** Ways to write numbers, right and wrong. Tried once for each type of flag. */
    private static final List<String> ANY =
            List.of(
                    "", "-0", "+5", "1e3", "0x_1f", "0_7", "0a1", "1_000", "1__0", "017", "08",
                    "5s");

    @Test
    void valuesAreAcceptedAndRefusedAsInEtcd() throws Exception {
        int tried = 0;
        Set<FlagSyntax> types = new HashSet<>();
        List<String> different = new ArrayList<>();
        for (GoFlag flag : FlagTable.standard().all()) {
            for (String value : values(flag.type(), types.add(flag.type()))) {
                String setting = "--" + flag.name() + "=" + value;
                String response = etcds(setting);
                if (response.startsWith("flag provided but not defined")) {
                    // The flag is newer than this etcd.
                    break;
                }
                tried++;
                String ours = ours(setting);
                if (!ours.equals(response)) {
                    different.add(setting + ": etcd: " + response + ", Plinth: " + ours);
                }
            }
        }
        assertThat(tried).isGreaterThan(100);
        assertThat(different).isEmpty();
    }

    private static List<String> values(FlagSyntax type, boolean isFirstOfType) {
        List<String> values = new ArrayList<>(isFirstOfType ? ANY : List.of());
        switch (type) {
            case FlagSyntax.WholeNumber(BigInteger min, BigInteger max) -> {
                values.add(min.toString());
                values.add(min.subtract(BigInteger.ONE).toString());
                values.add(max.toString());
                values.add(max.add(BigInteger.ONE).toString());
            }
            case FlagSyntax.Duration _ -> {
                values.add("9223372036854775807ns");
                values.add("9223372036854775808ns");
            }
            default -> values.clear();
        }
        return values;
    }

    private static String ours(String setting) {
        try {
            var _ = new FlagParser(FlagTable.standard()).parse(List.of(setting));
            return ACCEPTED;
        } catch (FlagException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static String etcds(String setting) throws Exception {
        CommandRun run = CommandRun.of(Peers.etcd().toString(), setting, "--version");
        return run.exitCode() == 0
                ? ACCEPTED
                : (run.stderr() + run.stdout()).lines().findFirst().orElse("");
    }
}
