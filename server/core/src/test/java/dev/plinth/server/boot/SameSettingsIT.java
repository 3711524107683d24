package dev.plinth.server.boot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.process.LogSetup;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.Environment;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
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
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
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
    private static final long POLL_NANOS = 20_000_000;
    private static final Pattern HELP = Pattern.compile("(?m)^ +--([a-z0-9-]+)(?: '?([^'\\n]*))?");

    /** Their values need a port or a path, so they are only in {@link #MORE}. */
    private static final Pattern ONLY_LISTED =
            Pattern.compile("name|data-dir|.*-urls|initial-cluster|.*enable-distributed-tracing");

    /**
     * etcd checks the flags of a group together, and a value may only be valid beside another one.
     * So each combination within a group is tried, which a random choice among all flags misses.
     */
    private static final List<List<String>> GROUPS =
            List.of(
                    List.of(
                            "enable-log-rotation=true|enable-log-rotation=false",
                            "log-outputs=DIR/a.log,stderr|log-outputs=stdout,stderr|log-outputs=DIR/a.log"
                                    + "|log-outputs=DIR/a.log,DIR/b.log|log-outputs=DIR/a.log,DIR/a.log"
                                    + "|log-outputs=default,default|log-outputs=/dev/null"
                                    + "|log-outputs=/dev/stdout|log-outputs=file://DIR/a.log"),
                    List.of(
                            "enable-log-rotation=true log-outputs=DIR/a.log",
                            "log-rotation-config-json={}|log-rotation-config-json=null"
                                    + "|log-rotation-config-json={\"MaxSize\":1,\"maxage\":null}"),
                    List.of(
                            "auto-tls=true|auto-tls=false",
                            "listen-metrics-urls=https://127.0.0.1:PORT"
                                    + "|listen-metrics-urls=http://localhost:PORT/"),
                    List.of(
                            "name=one|name=default|name=a.b_c",
                            "initial-cluster=default=http://localhost:2380|initial-cluster="),
                    List.of(
                            "auto-compaction-mode=revision|auto-compaction-mode=periodic",
                            "auto-compaction-retention=5m|auto-compaction-retention=1000"
                                    + "|auto-compaction-retention=+1|auto-compaction-retention=1.5h"));

    private static final List<String> MORE =
            List.of(
                    "log-level=INFO",
                    "log-level=Warn",
                    "log-level=warning",
                    "log-level=fatal",
                    "log-format=console",
                    "listen-client-http-urls=http://127.0.0.1:PORT",
                    "cors=*",
                    "cors=http://a.example,https://b.example:8443",
                    "host-whitelist=127.0.0.1,a.example",
                    "auth-token=simple,ttl=1m",
                    "cipher-suites=TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,TLS_AES_128_GCM_SHA256",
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
    private record Start(
            List<String> flags, Map<String, String> variables, String file, String httpUrl) {}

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

    @Test
    void plinthStartsWithEachCombinationOfRelatedSettings() throws Exception {
        for (List<String> group : GROUPS) {
            List<String> combinations = List.of("");
            for (String choices : group) {
                combinations =
                        combinations.stream()
                                .flatMap(before ->
                                        Stream.of(choices.split("\\|", -1))
                                                .map(choice -> (before + " " + choice).strip()))
                                .toList();
            }
            for (String combination : combinations) {
                compare(List.of(combination), Way.FLAGS);
            }
        }
        for (String setting : MORE) {
            compare(List.of(setting), Way.FLAGS);
        }

        assertThat(refused).isEmpty();
        assertThat(compared).isGreaterThan(starts / 3);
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
            if (ONLY_LISTED.matcher(name).matches()) {
                continue;
            }
            List<String> values =
                    new ArrayList<>(
                            switch (syntax(name)) {
                                case FlagSyntax.Bool() -> List.of("true", "false");
                                case FlagSyntax.WholeNumber(var _, var _) ->
                                        List.of("0", "1", "-1");
                                case FlagSyntax.Duration() -> List.of("0s", "1h", "-1s");
                                default -> List.of("");
                            });
            String initial = line.group(2);
            if (initial != null && !initial.isEmpty() && !values.contains(initial)) {
                // A space would begin the next setting. Only a default in JSON has any.
                values.add(initial.replace(" ", ""));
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
            String value =
                    word.substring(word.indexOf('=') + 1)
                            .replace("DIR", dir.toString())
                            .replace("PORT", String.valueOf(LoopbackPorts.free()));
            values.put(word.substring(0, word.indexOf('=')), value);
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
        return new Start(
                flags,
                variables,
                file.toString(),
                values.getOrDefault("listen-client-http-urls", client));
    }

    private String yaml(String name, String value) {
        return switch (syntax(name)) {
            case FlagSyntax.Duration() -> String.valueOf(GoDuration.parseNanos(value));
            case FlagSyntax.Bool(), FlagSyntax.WholeNumber(var _, var _) -> value;
            default ->
                    name.startsWith("proxy-")
                            ? value
                            : name.equals("log-outputs") ? "[" + value + "]" : "'" + value + "'";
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
            // The log may go elsewhere, so its lines cannot tell that etcd is ready. With some
            // values, etcd neither ends nor becomes ready.
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(15);
            while (etcd.handle().isAlive() && System.nanoTime() < deadline) {
                if (responds(start.httpUrl())) {
                    return true;
                }
                LockSupport.parkNanos(POLL_NANOS);
            }
            return false;
        } finally {
            deleteData();
        }
    }

    private static boolean responds(String url) {
        try {
            var connection =
                    (HttpURLConnection)
                            URI.create(url + "/version").toURL().openConnection(Proxy.NO_PROXY);
            connection.setReadTimeout(1000);
            int _ = connection.getResponseCode();
            connection.disconnect();
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** In this process, because a new one would take ten times as long. */
    private @Nullable String plinthsRefusal(Start start) throws InterruptedException {
        try {
            FlagValues values =
                    start.file().isEmpty()
                            ? new FlagParser(table).parse(start.flags()).values()
                            : ConfigFile.read(start.file(), table);
            Environment.apply(start.variables(), values);
            ServerConfig config = ConfigRules.buildConfig(values);
            LogSetup.configure(quiet(), config.log());
            try (EmbeddedMember member =
                    EmbeddedMember.start(config, new SystemClock(), quiet(), _ -> {})) {
                member.awaitServing(Duration.ofMinutes(1));
            }
            return null;
        } catch (FlagException | ConfigException | StartException | IOException e) {
            return e.getMessage();
        } finally {
            deleteData();
        }
    }

    /** Each start reserves more than 100 MB for its log. */
    private void deleteData() {
        CommandRun.of("rm", "-rf", dir.resolve("data" + (starts - 1)).toString()).succeeded();
    }

    private static LogSink quiet() {
        return new LogSink(
                InstantSource.system(),
                ZoneOffset.UTC,
                new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of()));
    }
}
