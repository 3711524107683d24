package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.Environment;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.GoDuration;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.member.StartException;
import dev.plinth.server.observe.LogLevel;
import dev.plinth.server.observe.LogSink;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plinth starts with every combination of settings with which the real etcd starts. The settings
 * are the flags in etcd's help text, with their defaults and other values, given as flags,
 * variables or keys of a file. {@code -Dplinth.settings.combinations=120} covers each value in all
 * three ways, and {@code -Dplinth.settings.seed} combines them differently.
 */
class SameSettingsIT {
    private static final int COMBINATIONS = Integer.getInteger("plinth.settings.combinations", 3);
    private static final int SETTINGS_AT_ONCE = 8;
    private static final Pattern HELP = Pattern.compile("(?m)^ +--([a-z0-9-]+)(?: '?([^'\\n]*))?");

    /** Other values would need other hosts or ports, or hide the line that etcd is ready. */
    private static final Pattern LEFT_ALONE =
            Pattern.compile(
                    "name|data-dir|.*-urls|initial-cluster|log-.*|.*enable-distributed-tracing");

    private static final List<String> MORE =
            List.of(
                    "auto-compaction-mode=revision auto-compaction-retention=5m",
                    "auto-compaction-mode=revision auto-compaction-retention=1000",
                    "auto-compaction-retention=+1",
                    "auto-compaction-retention=1h",
                    "backend-bbolt-freelist-type=array",
                    "discovery-fallback=exit",
                    "metrics=extensive",
                    "tls-min-version=TLS1.3",
                    "v2-deprecation=write-only",
                    "v2-deprecation=gone");

    private enum Way {
        FLAGS,
        FLAGS_AND_VARIABLES,
        FILE
    }

    /** What a program is started with. The file is empty if there is none. */
    private record Start(List<String> flags, Map<String, String> variables, String file) {}

    @TempDir Path dir;

    private final FlagTable table = FlagTable.standard();
    private final Random random = new Random(Long.getLong("plinth.settings.seed", 1));
    private final List<String> refused = new ArrayList<>();
    private int starts;
    private int compared;

    @Test
    void plinthStartsWheneverEtcdDoes() throws Exception {
        List<String> all = settings();
        assertThat(all).contains("enable-v2=false", "proxy=off", "v2-deprecation=not-yet");
        compare(
                List.of(
                        "enable-v2=true",
                        "proxy=off",
                        "v2-deprecation=not-yet",
                        "discovery-fallback=proxy"),
                Way.FLAGS);
        List<String> left = new ArrayList<>();
        for (int i = 0; i < COMBINATIONS; i += Way.values().length) {
            if (left.isEmpty()) {
                left.addAll(all);
                Collections.shuffle(left, random);
            }
            List<String> next = left.subList(0, Math.min(SETTINGS_AT_ONCE, left.size()));
            for (Way way : Way.values()) {
                compare(next, way);
            }
            next.clear();
        }
        assertThat(refused).isEmpty();
        assertThat(compared).isGreaterThan(COMBINATIONS);
    }

    /** Each is one or more words {@code name=value}. */
    private List<String> settings() throws IOException {
        Process help =
                new ProcessBuilder(Peers.etcd().toString(), "--help")
                        .redirectErrorStream(true)
                        .start();
        Matcher line = HELP.matcher(new String(help.getInputStream().readAllBytes(), UTF_8));
        List<String> settings = new ArrayList<>(MORE);
        while (line.find()) {
            String name = line.group(1);
            if (LEFT_ALONE.matcher(name).matches()) {
                continue;
            }
            List<String> values =
                    new ArrayList<>(
                            switch (syntax(name)) {
                                case FlagSyntax.Bool() -> List.of("true", "false");
                                case FlagSyntax.Whole(var _, var _) -> List.of("0", "1", "-1");
                                case FlagSyntax.Time() -> List.of("0s", "1h", "-1s");
                                default -> List.of("");
                            });
            String initial = line.group(2);
            if (initial != null && !initial.isEmpty() && !values.contains(initial)) {
                values.add(initial);
            }
            values.forEach(value -> settings.add(name + "=" + value));
        }
        return settings;
    }

    private FlagSyntax syntax(String name) {
        GoFlag flag = table.find(name);
        return flag == null ? new FlagSyntax.Text() : flag.type();
    }

    /** If one of the programs refuses the settings, compares their halves. */
    private void compare(List<String> settings, Way way) throws Exception {
        long choices = random.nextLong();
        boolean etcdStarts = etcdStarts(start(settings, way, choices));
        String refusal = etcdStarts ? plinthsRefusal(start(settings, way, choices)) : null;
        compared += etcdStarts ? 1 : 0;
        if (etcdStarts && refusal == null) {
            return;
        }
        int before = refused.size();
        if (settings.size() > 1) {
            compare(settings.subList(0, settings.size() / 2), way);
            compare(settings.subList(settings.size() / 2, settings.size()), way);
        }
        if (refusal != null && refused.size() == before) {
            refused.add(way + " " + settings + ": " + refusal + "\n");
        }
    }

    private Start start(List<String> settings, Way way, long choices) {
        String client = "http://127.0.0.1:" + LoopbackPorts.free();
        String peer = "http://127.0.0.1:" + LoopbackPorts.free();
        Map<String, String> values = new LinkedHashMap<>();
        values.put("name", "one");
        values.put("data-dir", dir.resolve("data" + starts++).toString());
        values.put("listen-client-urls", client);
        values.put("advertise-client-urls", client);
        values.put("listen-peer-urls", peer);
        values.put("initial-advertise-peer-urls", peer);
        values.put("initial-cluster", "one=" + peer);
        values.put("heartbeat-interval", "10");
        values.put("election-timeout", "100");
        for (String word : String.join(" ", settings).split(" ", -1)) {
            values.put(word.substring(0, word.indexOf('=')), word.substring(word.indexOf('=') + 1));
        }
        List<String> flags = new ArrayList<>();
        Map<String, String> variables = new LinkedHashMap<>();
        StringBuilder file = new StringBuilder();
        Random choice = new Random(choices);
        values.forEach((name, value) -> {
            if (way == Way.FILE) {
                file.append(name).append(": ").append(yaml(name, value)).append('\n');
            } else if (way == Way.FLAGS || choice.nextInt(4) == 0) {
                flags.add("--" + name + "=" + value);
            } else {
                variables.put("ETCD_" + name.toUpperCase(Locale.ROOT).replace('-', '_'), value);
            }
        });
        return new Start(flags, variables, file.toString());
    }

    private String yaml(String name, String value) {
        return switch (syntax(name)) {
            case FlagSyntax.Time() -> String.valueOf(GoDuration.parseNanos(value));
            case FlagSyntax.Bool(), FlagSyntax.Whole(var _, var _) -> value;
            default -> name.startsWith("proxy-") ? value : "'" + value + "'";
        };
    }

    private boolean etcdStarts(Start start) throws IOException {
        List<String> program = new ArrayList<>(List.of("env"));
        start.variables().forEach((name, value) -> program.add(name + "=" + value));
        program.add(Peers.etcd().toString());
        if (!start.file().isEmpty()) {
            program.add("--config-file=" + Files.writeString(dir.resolve("file"), start.file()));
        }
        try (ServerProcess etcd = ServerProcess.in(dir, program, 0, start.flags())) {
            // With some values, etcd neither ends nor becomes ready.
            return CompletableFuture.supplyAsync(etcd::awaitReady, Thread::startVirtualThread)
                    .orTimeout(15, TimeUnit.SECONDS)
                    .handle((_, failure) -> failure == null)
                    .join();
        } finally {
            deleteData();
        }
    }

    /** In this process, because a new one would take ten times as long. */
    private @Nullable String plinthsRefusal(Start start) throws InterruptedException {
        LogSink quiet =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of()));
        try {
            FlagValues values =
                    start.file().isEmpty()
                            ? new FlagParser(table).parse(start.flags()).values()
                            : ConfigFile.read(start.file(), table);
            Environment.apply(start.variables(), values);
            try (EmbeddedMember member =
                    EmbeddedMember.start(
                            ConfigRules.conclude(values), new SystemClock(), quiet, _ -> {})) {
                member.awaitServing(Duration.ofMinutes(1));
            }
            return null;
        } catch (FlagException | ConfigException | StartException e) {
            return e.getMessage();
        } finally {
            deleteData();
        }
    }

    /** Each start reserves more than 100 MB for its log. */
    private void deleteData() {
        CommandRun.of("rm", "-rf", dir.resolve("data" + (starts - 1)).toString()).succeeded();
    }
}
