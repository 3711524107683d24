package dev.plinth.server.config;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.text.BoundedInput;
import dev.plinth.text.FileErrors;
import dev.plinth.text.GoDuration;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CoderResult;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.composer.Composer;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.parser.ParserImpl;
import org.snakeyaml.engine.v2.scanner.StreamReader;

/**
 * Reads {@code --config-file}, which is YAML or JSON. Keys are the names of the flags, in upper or
 * lower case. As in etcd, unknown keys are ignored (we name them in the log), and the last one of
 * duplicate keys counts. There are some differences from the command line: etcd's durations are in
 * nanoseconds, settings for TLS, discovery and sockets are in nested maps, and a few flags are not
 * available. Unlike etcd, we also accept numbers and booleans in quotes, and unquoted text that
 * looks like one of them.
 */
public final class ConfigFile {
    /** The flags that a config file cannot set. */
    private static final Set<String> COMMAND_LINE_ONLY =
            Set.of(
                    "raft-read-timeout",
                    "raft-write-timeout",
                    "config-file",
                    "take-over",
                    "check",
                    "version");

    /** The flags that etcd's file cannot set. Ignoring them would let revoked certificates in. */
    private static final Set<String> IGNORED_BY_ETCD = Set.of("client-crl-file", "peer-crl-file");

    /**
     * The keys at the top that win over an empty value in their section. Files for release 0.5.0
     * rely on exactly these: without its CA a port would admit anyone, and any further key could
     * stop a member or lock out its peers.
     */
    private static final Set<String> WINS_OVER_EMPTY =
            Set.of(
                    "trusted-ca-file",
                    "peer-trusted-ca-file",
                    "key-file",
                    "discovery-token",
                    "discovery-endpoints");

    /** The flags that list the names of accepted certificates. */
    private static final Set<String> ALLOWED_NAMES =
            Set.of(
                    "client-cert-allowed-cn",
                    "client-cert-allowed-hostname",
                    "peer-cert-allowed-cn",
                    "peer-cert-allowed-hostname");

    /** The keys whose invalid values get etcd's special error message for URLs. */
    private static final Set<String> URL_KEYS =
            Set.of(
                    "listen-peer-urls",
                    "listen-client-urls",
                    "listen-client-http-urls",
                    "listen-metrics-urls",
                    "initial-advertise-peer-urls",
                    "advertise-client-urls");

    // In these three maps, a key of the file's section leads to the name of the flag that it sets.
    private static final Map<String, String> CLIENT_TLS =
            Map.of(
                    "cert-file", "cert-file",
                    "key-file", "key-file",
                    "client-cert-file", "client-cert-file",
                    "client-key-file", "client-key-file",
                    "client-cert-auth", "client-cert-auth",
                    "trusted-ca-file", "trusted-ca-file",
                    "auto-tls", "auto-tls",
                    "allowed-cn", "client-cert-allowed-cn",
                    "allowed-hostname", "client-cert-allowed-hostname");

    private static final Map<String, String> PEER_TLS =
            Map.of(
                    "cert-file", "peer-cert-file",
                    "key-file", "peer-key-file",
                    "client-cert-file", "peer-client-cert-file",
                    "client-key-file", "peer-client-key-file",
                    "client-cert-auth", "peer-client-cert-auth",
                    "trusted-ca-file", "peer-trusted-ca-file",
                    "auto-tls", "peer-auto-tls",
                    "allowed-cn", "peer-cert-allowed-cn",
                    "allowed-hostname", "peer-cert-allowed-hostname",
                    "skip-client-san-verification", "peer-skip-client-san-verification");

    private static final Map<String, String> DISCOVERY =
            Map.of(
                    "endpoints", "discovery-endpoints",
                    "dial-timeout", "discovery-dial-timeout",
                    "request-timeout", "discovery-request-timeout",
                    "keepalive-time", "discovery-keepalive-time",
                    "keepalive-timeout", "discovery-keepalive-timeout");

    private static final String DISCOVERY_CLIENT = "discovery-config.client";

    /** The nested maps of the file. For each, the flag that each of its keys sets. */
    private static final Map<String, Map<String, String>> SECTIONS =
            Map.of(
                    "client-transport-security",
                    CLIENT_TLS,
                    "peer-transport-security",
                    PEER_TLS,
                    "socket-options",
                    Map.of(
                            "reuse-port",
                            "socket-reuse-port",
                            "reuse-address",
                            "socket-reuse-address"),
                    "discovery-config",
                    Map.of("token", "discovery-token"));

    /** The keys that some version of etcd reads, and that set no flag here. */
    private static final Set<String> OTHER_KEYS_OF_ETCD =
            Set.of(
                    "debug",
                    "log-output",
                    "log-package-levels",
                    "experimental-backend-bbolt-freelist-type",
                    "experimental-snapshot-catch-up-entries",
                    "client-transport-security.skip-client-san-verification",
                    "client-transport-security.ca-file",
                    "peer-transport-security.ca-file",
                    DISCOVERY_CLIENT + ".secure",
                    DISCOVERY_CLIENT + ".auth");

    private static final int QUOTED_CHARS_MAX = 1024;
    private static final String SYNTAX_ERROR_PREFIX = "error converting YAML to JSON: yaml: ";
    private static final String VALUE_ERROR_PREFIX = "error unmarshaling JSON: ";

    private final FlagValues values;

    private ConfigFile(FlagValues values) {
        this.values = values;
    }

    /**
     * Reads the flags from the file at a path.
     *
     * @throws ConfigException with the file's name, if it is unreadable, too large or invalid
     */
    public static FlagValues read(Path file, FlagTable table) throws ConfigException {
        try {
            return read(
                    BoundedInput.read(
                            file, BoundedInput.SMALL_FILE_BYTES_MAX, "a configuration file"),
                    table);
        } catch (IOException e) {
            throw new ConfigException(FileErrors.text("open", file, e));
        } catch (ConfigException e) {
            throw new ConfigException(String.valueOf(e.getMessage()) + " (in " + file + ")");
        }
    }

    /**
     * Reads the flags from a file's content, which must be UTF-8, or UTF-16 with a byte order mark.
     *
     * @throws ConfigException if it is not YAML, or a value is invalid for its flag
     */
    public static FlagValues read(byte[] file, FlagTable table) throws ConfigException {
        if (beginsWith(file, 0xEF, 0xBB, 0xBF)) {
            return read(decode(file, 3, UTF_8), table);
        }
        if (beginsWith(file, 0xFF, 0xFE)) {
            return read(decode(file, 2, UTF_16LE), table);
        }
        if (beginsWith(file, 0xFE, 0xFF)) {
            return read(decode(file, 2, UTF_16BE), table);
        }
        return read(decode(file, 0, UTF_8), table);
    }

    private static boolean beginsWith(byte[] file, int... mark) {
        for (int i = 0; i < mark.length; i++) {
            if (i >= file.length || (file[i] & 0xFF) != mark[i]) {
                return false;
            }
        }
        return true;
    }

    private static String decode(byte[] file, int from, Charset charset) throws ConfigException {
        ByteBuffer bytes = ByteBuffer.wrap(file, from, file.length - from);
        CharBuffer text = CharBuffer.allocate(file.length);
        CoderResult result = charset.newDecoder().decode(bytes, text, /* endOfInput= */ true);
        text.flip();
        if (result.isError()) {
            throw new ConfigException(
                    SYNTAX_ERROR_PREFIX
                            + String.format(
                                    Locale.ROOT,
                                    "line %d: a character is not valid %s; save the file as UTF-8",
                                    1 + text.chars().filter(c -> c == '\n').count(),
                                    charset.name()));
        }
        return text.toString();
    }

    /**
     * Reads the flags from text.
     *
     * @throws ConfigException if the text is not YAML, or a value is invalid for its flag
     */
    public static FlagValues read(String text, FlagTable table) throws ConfigException {
        FlagValues values = FlagValues.ofFile(table);
        Node root = parse(text);
        if (root != null && !isNull(root)) {
            if (!(root instanceof MappingNode map)) {
                throw new ConfigException(
                        VALUE_ERROR_PREFIX
                                + String.format(
                                        Locale.ROOT,
                                        "line %d: expected lines like \"key: value\", with a space"
                                                + " after the colon",
                                        line(root)));
            }
            new ConfigFile(values).readMap(map);
        }
        return values;
    }

    /** The first document; null if there is none. */
    private static @Nullable Node parse(String text) throws ConfigException {
        try {
            // With a smaller buffer, the library copies a long value again for each kilobyte.
            LoadSettings settings =
                    LoadSettings.builder()
                            .setSchema(new YamlValues())
                            .setBufferSize(text.length() + 1)
                            .build();
            Iterator<Node> documents =
                    new Composer(
                            settings,
                            new BoundedYamlParser(
                                    new ParserImpl(settings, new StreamReader(settings, text))));
            return documents.hasNext() ? documents.next() : null;
        } catch (MarkedYamlEngineException e) {
            Optional<Mark> place = e.getProblemMark();
            throw new ConfigException(
                    SYNTAX_ERROR_PREFIX
                            + place.map(mark -> "line " + (mark.getLine() + 1) + ": ").orElse("")
                            // YAML takes a value that starts with * for an alias, and the error
                            // quotes it. The value may be a password, so replace it with advice.
                            + cut(e.getProblem())
                                    .replaceFirst(
                                            "(?s)(?<=undefined alias) .*",
                                            "; put a value that starts with * in quotes"));
        } catch (YamlEngineException e) {
            throw new ConfigException(SYNTAX_ERROR_PREFIX + cut(e.getMessage()));
        }
    }

    private static boolean isNull(Node node) {
        return node instanceof ScalarNode scalar && YamlValues.of(scalar) == null;
    }

    private static int line(Node node) {
        return node.getStartMark().map(mark -> mark.getLine() + 1).orElse(0);
    }

    /**
     * Returns the entries that have a value, by lower-case key. If several keys differ only in
     * case, the lower-case one wins, as in etcd: Go's JSON decoder reads the keys in sorted order,
     * in which lower case comes last.
     */
    private static Map<String, Node> entriesByLowerCaseKey(MappingNode map) {
        Map<String, Node> byKey = new TreeMap<>();
        collect(map, byKey);
        Map<String, Node> entries = new TreeMap<>();
        byKey.forEach((key, value) -> {
            if (!isNull(value)) {
                entries.put(key.toLowerCase(Locale.ROOT), value);
            }
        });
        return entries;
    }

    /**
     * Adds a map's entries to {@code byKey}. YAML's merge key {@code <<} stands for the entries of
     * one or several other maps. If several of those maps have the same key, the first one wins.
     */
    private static void collect(MappingNode map, Map<String, Node> byKey) {
        for (NodeTuple entry : map.getValue()) {
            if (!(entry.getKeyNode() instanceof ScalarNode key)) {
                continue;
            }
            Node value = entry.getValueNode();
            if (!key.getValue().equals("<<")) {
                byKey.put(key.getValue(), value);
            } else if (value instanceof SequenceNode maps && !value.isRecursive()) {
                maps.getValue().reversed().forEach(each -> merge(each, byKey));
            } else {
                merge(value, byKey);
            }
        }
    }

    private static void merge(Node node, Map<String, Node> byKey) {
        if (node instanceof MappingNode map && !map.isRecursive()) {
            collect(map, byKey);
        }
    }

    private void readMap(MappingNode map) throws ConfigException {
        readSections(map);
        Set<String> setBySections =
                values.givenNames().stream()
                        .filter(n -> !WINS_OVER_EMPTY.contains(n) || !values.words(n).isEmpty())
                        .collect(Collectors.toSet());
        Map<String, Node> entries = entriesByLowerCaseKey(map);
        entries.keySet().removeAll(SECTIONS.keySet());
        for (Map.Entry<String, Node> entry : entries.entrySet()) {
            String key = entry.getKey();
            Node value = entry.getValue();
            GoFlag flag = values.table().find(key);
            if (flag == null || flag.status() instanceof GoFlag.Status.Ignored) {
                warnAboutUnknownKey(key, value, key);
            } else if (COMMAND_LINE_ONLY.contains(key)) {
                values.addKeyWarning(
                        key, line(value), "is ignored: it only works as a flag or variable");
            } else if (flag.status() instanceof GoFlag.Status.Alias(String currentName)
                    && entries.containsKey(currentName)) {
                values.addKeyWarning(
                        key, line(value), "is ignored, because " + currentName + " is set");
            } else if (setBySections.contains(currentNameOf(flag))) {
                // etcd reads only the section, so this key must not loosen what that demands.
                values.addKeyWarning(
                        key,
                        line(value),
                        "is ignored, because " + etcdKeyOf(currentNameOf(flag)) + " is set");
            } else {
                set(key, key, value);
                String etcdKey = etcdKeyOf(currentNameOf(flag));
                if (!etcdKey.equals(currentNameOf(flag))) {
                    values.addKeyWarning(
                            key, line(value), "is used, but etcd only reads " + etcdKey);
                } else if (IGNORED_BY_ETCD.contains(key)) {
                    values.addKeyWarning(key, line(value), "is used, but etcd would ignore it");
                }
            }
        }
    }

    private static String currentNameOf(GoFlag flag) {
        return flag.status() instanceof GoFlag.Status.Alias(String current) ? current : flag.name();
    }

    /** As in etcd, sections whose names differ only in case add up. */
    private void readSections(MappingNode map) throws ConfigException {
        Map<String, Node> byKey = new TreeMap<>();
        collect(map, byKey);
        for (Map.Entry<String, Node> entry : byKey.entrySet()) {
            String key = entry.getKey().toLowerCase(Locale.ROOT);
            Map<String, String> section = SECTIONS.get(key);
            if (section != null && !isNull(entry.getValue())) {
                readSection(key, entry.getValue(), section);
            }
        }
    }

    private void readSection(String section, Node value, Map<String, String> flagsByKey)
            throws ConfigException {
        for (Map.Entry<String, Node> entry : sectionEntries(section, value).entrySet()) {
            String key = section + "." + entry.getKey();
            String flag = flagsByKey.get(entry.getKey());
            if (flag != null) {
                set(key, flag, entry.getValue());
            } else if (key.equals(DISCOVERY_CLIENT)) {
                readSection(key, entry.getValue(), DISCOVERY);
            } else {
                warnAboutUnknownKey(key, entry.getValue(), entry.getKey());
            }
        }
    }

    /**
     * Records a warning about an unknown key. If the key's last part looks like a flag, the warning
     * suggests the right key.
     */
    private void warnAboutUnknownKey(String key, Node value, String lastPart) {
        String name = lastPart.replace('_', '-').replaceFirst("^-+", "");
        GoFlag flag = values.table().find(name);
        boolean isValidKey =
                flag != null
                        && flag.group() != GoFlag.Group.HIDDEN
                        && !COMMAND_LINE_ONLY.contains(name);
        String problem =
                isValidKey
                        ? "is ignored; did you mean " + etcdKeyOf(name) + "?"
                        : "is unknown and ignored";
        if (values.table().find(key) == null && !OTHER_KEYS_OF_ETCD.contains(key)) {
            values.addUnknownKey(cut(key), line(value), problem);
        } else {
            values.addKeyWarning(cut(key), line(value), problem);
        }
    }

    /** The key of a flag in etcd's file, with its section if it has one. */
    private static String etcdKeyOf(String flag) {
        Map<String, Map<String, String>> sections = new TreeMap<>(SECTIONS);
        sections.put(DISCOVERY_CLIENT, DISCOVERY);
        for (Map.Entry<String, Map<String, String>> section : sections.entrySet()) {
            for (Map.Entry<String, String> key : section.getValue().entrySet()) {
                if (key.getValue().equals(flag)) {
                    return section.getKey() + "." + key.getKey();
                }
            }
        }
        return flag;
    }

    private static Map<String, Node> sectionEntries(String key, Node value) throws ConfigException {
        if (value instanceof MappingNode map) {
            return entriesByLowerCaseKey(map);
        }
        throw new ConfigException(
                VALUE_ERROR_PREFIX
                        + String.format(
                                Locale.ROOT,
                                "%s (line %d): needs indented lines like \"key: value\"",
                                key,
                                line(value)));
    }

    private void set(String key, String flagName, Node value) throws ConfigException {
        GoFlag flag = Objects.requireNonNull(values.table().find(flagName));
        try {
            String text =
                    flag.isPlinthDuration()
                            ? readPlinthDuration(flag, value)
                            : toFlagText(flag, value);
            // As in etcd, an empty text keeps the default of a flag that has a fixed set of
            // choices.
            if (!text.isEmpty() || !(flag.type() instanceof FlagSyntax.Choice)) {
                values.set(flag, text);
            }
            if (ALLOWED_NAMES.contains(flagName) && value instanceof SequenceNode list) {
                keepAllowedNames(key, flag, list);
            } else if (ALLOWED_NAMES.contains(flagName) && text.isEmpty()) {
                values.addKeyWarning(key, line(value), "is empty, and so refuses no certificate");
            }
        } catch (IllegalArgumentException e) {
            throw new ConfigException(
                    URL_KEYS.contains(flagName)
                            ? String.format(
                                    Locale.ROOT,
                                    "unexpected error setting up %s: %s (line %d)",
                                    key,
                                    cut(e.getMessage()),
                                    line(value))
                            : VALUE_ERROR_PREFIX
                                    + String.format(
                                            Locale.ROOT,
                                            "%s (line %d): %s; accepted: %s",
                                            key,
                                            line(value),
                                            cut(e.getMessage()),
                                            describeAcceptedValues(flag)
                                                    + (takesUnlistedAuto(flag)
                                                            ? ", or auto"
                                                            : "")));
        }
    }

    /**
     * Keeps each item as one name, as etcd does. As a text with commas, an empty name would be no
     * list and admit every certificate, and a name with a comma would admit its parts.
     */
    private void keepAllowedNames(String key, GoFlag flag, SequenceNode list) {
        List<String> names = list.getValue().stream().map(item -> toFlagText(flag, item)).toList();
        values.setWords(flag, names);
        if (names.contains("")) {
            values.addKeyWarning(key, line(list), "has an empty name, which is not a wildcard");
        }
        if (names.stream().anyMatch(name -> name.contains(","))) {
            values.addKeyWarning(
                    key, line(list), "has an item with a comma, which counts as one name");
        }
    }

    /**
     * Whether the flag takes {@code auto} although {@link #describeAcceptedValues} does not list
     * it.
     */
    private static boolean takesUnlistedAuto(GoFlag flag) {
        return flag.takesAuto() && !(flag.type() instanceof FlagSyntax.Choice);
    }

    /**
     * Reads a duration flag that etcd does not have. Its value has a unit, as on the command line.
     * A bare number is read as nanoseconds, because files for earlier releases have those. But it
     * is refused if it is so small that the user must have meant another unit.
     */
    private String readPlinthDuration(GoFlag flag, Node node) {
        if (!(node instanceof ScalarNode scalar)) {
            throw new IllegalArgumentException("not a single value");
        }
        Object value = YamlValues.of(scalar);
        if (value == null || YamlValues.asInteger(value).isEmpty()) {
            return GoDuration.format(
                    GoDuration.parseNanos(GoDuration.withoutSpaces(scalar.getValue())));
        }
        String text = toFlagText(flag, node);
        long nanos = GoDuration.parseNanos(text);
        // The smallest plausible value is 1 s if the default is an hour or more, and otherwise 1
        // ms.
        boolean hasLongDefault =
                GoDuration.parseNanos(flag.defaultText()) >= TimeUnit.HOURS.toNanos(1);
        if (nanos > 0
                && nanos < (hasLongDefault ? TimeUnit.SECONDS : TimeUnit.MILLISECONDS).toNanos(1)) {
            throw new IllegalArgumentException(
                    "missing unit in duration \"" + scalar.getValue() + "\"");
        }
        if (nanos != 0) {
            values.addKeyWarning(flag.name(), line(node), "has no unit, and is read as " + text);
        }
        return text;
    }

    /** Converts a YAML value to the text that the flag would have on the command line. */
    private static String toFlagText(GoFlag flag, Node node) {
        if (node.isRecursive()) {
            throw new IllegalArgumentException("contains itself");
        }
        // A list stands for its items with commas between them. No flag takes several durations.
        if (node instanceof SequenceNode list && !(flag.type() instanceof FlagSyntax.Duration)) {
            return list.getValue().stream()
                    .map(item -> toFlagText(flag, item))
                    .collect(Collectors.joining(","));
        }
        if (!(node instanceof ScalarNode scalar)) {
            throw new IllegalArgumentException("not a single value");
        }
        Object value = YamlValues.of(scalar);
        if (value == null) {
            return "";
        }
        return switch (flag.type()) {
            case FlagSyntax.Duration() ->
                    GoDuration.format(
                            YamlValues.asInteger(value)
                                    .filter(nanos -> nanos.bitLength() < Long.SIZE)
                                    .orElseThrow(() -> invalidValue(scalar))
                                    .longValue());
            case FlagSyntax.WholeNumber(var _, var _) ->
                    value instanceof String quoted
                            ? quoted
                            : YamlValues.asInteger(value)
                                    .orElseThrow(() -> invalidValue(scalar))
                                    .toString();
            case FlagSyntax.Bool() -> value.toString();
            // etcd rejects a number or boolean here. We use it as it was written.
            default -> scalar.getValue();
        };
    }

    /**
     * Shortens a text that may repeat a part of the file. {@code SafeText} does the same, but its
     * package depends on this one.
     */
    private static String cut(@Nullable String text) {
        String whole = String.valueOf(text);
        if (whole.length() <= QUOTED_CHARS_MAX) {
            return whole;
        }
        return whole.substring(0, QUOTED_CHARS_MAX)
                + "... (cut from "
                + whole.length()
                + " characters)";
    }

    private static IllegalArgumentException invalidValue(ScalarNode scalar) {
        return new IllegalArgumentException("\"" + scalar.getValue() + "\" does not fit");
    }

    /** Describes the values that a flag accepts, for an error message. */
    private static String describeAcceptedValues(GoFlag flag) {
        return switch (flag.type()) {
            case FlagSyntax.Bool() -> "true or false, also yes, no, on, off";
            case FlagSyntax.WholeNumber(var min, var max) ->
                    String.format(
                            Locale.ROOT,
                            "a whole number from %d to %d, as 8000000000, 8_000_000_000 or 8e9",
                            min,
                            max);
            case FlagSyntax.Duration() ->
                    flag.isPlinthDuration()
                            ? "a number with the unit ms, s, m or h, such as 72h or 1m30s"
                            : "nanoseconds as a number, 5000000000 or 5e9 for 5s";
            case FlagSyntax.Choice(var words) -> String.join(", ", words);
            case FlagSyntax.Urls() -> "URLs separated by commas";
            case FlagSyntax.Gates() -> "Name=true,Name=false";
            case FlagSyntax.Text(), FlagSyntax.Words() -> "a text";
        };
    }
}
