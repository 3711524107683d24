package dev.plinth.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.text.GoDuration;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** Typing the default that the help text shows gives the same settings as leaving the flag out. */
class DefaultsTest {
    private static final FlagTable TABLE = FlagTable.standard();

    /** As in etcd, the command line needs this beside {@code --listen-client-urls}. */
    private static final String ADVERTISED = "--advertise-client-urls=http://localhost:2379";

    private static List<GoFlag> documented() {
        return TABLE.all().stream().filter(flag -> flag.group() != GoFlag.Group.HIDDEN).toList();
    }

    private static FlagValues parse(String... arguments) throws FlagException {
        return new FlagParser(TABLE).parse(List.of(arguments)).values();
    }

    private static ServerConfig config(String... arguments) throws Exception {
        return ConfigRules.buildConfig(parse(arguments));
    }

    /** The typed settings, and the texts from which the other parts read theirs. */
    private static Map<String, Object> settings(FlagValues values) throws Exception {
        ServerConfig config = ConfigRules.buildConfig(values);
        Map<String, Object> settings = new LinkedHashMap<>();
        for (RecordComponent part : ServerConfig.class.getRecordComponents()) {
            settings.put(part.getName(), part.getAccessor().invoke(config));
        }

        settings.put("flags", documented().stream().map(flag -> values.text(flag.name())).toList());
        return settings;
    }

    @Test
    void onTheCommandLine() throws Exception {
        Map<String, Object> expected = settings(parse());
        for (GoFlag flag : documented()) {
            String typed = "--" + flag.name() + "=" + flag.defaultText();
            assertThat(settings(parse(ADVERTISED, typed))).as(typed).isEqualTo(expected);
        }
    }

    @Test
    void inTheEnvironment() throws Exception {
        Map<String, String> variables = new LinkedHashMap<>();
        documented().forEach(flag -> variables.put(flag.variable(), flag.defaultText()));
        FlagValues values = parse();
        Environment.apply(variables, values);
        assertThat(settings(values)).isEqualTo(settings(parse()));
    }

    @Test
    void inAFile() throws Exception {
        List<String> lines = new ArrayList<>();
        for (GoFlag flag : documented()) {
            boolean isInNanos =
                    flag.type() instanceof FlagSyntax.Duration
                            && flag.group() != GoFlag.Group.PLINTH;
            String text = flag.defaultText();
            lines.add(
                    flag.name()
                            + ": "
                            + (isInNanos ? GoDuration.parseNanos(text) : "'" + text + "'"));
        }
        assertThat(settings(ConfigFile.read(String.join("\n", lines), TABLE)))
                .isEqualTo(settings(parse()));
    }

    @Test
    void autoLeavesTheChoiceToTheMember() throws Exception {
        ServerConfig config = config("--experimental-snapshot-catchup-entries=auto");
        assertThat(config.isCompatFixed()).isFalse();
        assertThat(config.requests().memoryBytesMax()).isEmpty();
        assertThat(config.peers().isSnapshotRateFixed()).isFalse();
        assertThat(config.peers().snapshotBytesPerSecond()).isEqualTo(32 << 20);
        assertThat(config.raft().catchesUpFromDisk()).isTrue();
        assertThat(config.raft().catchUpEntries()).isEqualTo(5000);
    }

    @Test
    void valuesThatWereShownAsDefaultsKeepTheirEffect() throws Exception {
        assertThat(config("--compat-version=3.7").isCompatFixed()).isTrue();
        assertThat(config("--memory-budget-bytes=0").requests().memoryBytesMax())
                .isEqualTo(OptionalLong.of(0));
        assertThat(config("--snapshot-send-rate=33554432").peers().isSnapshotRateFixed()).isTrue();
        assertThat(config("--snapshot-catchup-bytes=0").raft().catchesUpFromDisk()).isFalse();
        assertThat(config("--snapshot-catchup-entries=5000").raft().catchesUpFromDisk()).isFalse();
        assertThat(
                        config("--catch-up-from-disk", "--snapshot-catchup-bytes=0")
                                .raft()
                                .catchesUpFromDisk())
                .isTrue();
    }
}
