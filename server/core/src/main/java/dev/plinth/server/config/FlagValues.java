package dev.plinth.server.config;

import dev.plinth.text.GoDuration;
import java.math.BigInteger;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The values of all flags, and which of them were given. {@link FlagParser}, {@link Environment}
 * and the config file set them; {@link ConfigRules} reads them, at each start. A look-up fails if
 * the name is not that of a flag. Not thread-safe.
 */
public final class FlagValues {
    /**
     * A key of the config file that does not do what its author may think.
     *
     * @param problem the rest of a sentence that begins with the key
     */
    public record KeyWarning(String key, int line, String problem) {
        /** Whether the key is in the section for clients' or for peers' TLS. */
        public boolean isInTlsSection() {
            return key.startsWith("client-transport-security.")
                    || key.startsWith("peer-transport-security.");
        }
    }

    private final FlagTable table;
    private final List<KeyWarning> keyWarnings = new ArrayList<>();
    private final List<KeyWarning> unknownKeys = new ArrayList<>();
    private final boolean isFromFile;
    private final Map<String, String> given = new LinkedHashMap<>();
    private final Map<String, List<String>> givenWords = new LinkedHashMap<>();
    private final Map<String, String> gatesFromOldFlags = new LinkedHashMap<>();
    private final Set<String> formerNames = new LinkedHashSet<>();
    private final Set<String> ignoredNames = new LinkedHashSet<>();

    public FlagValues(FlagTable table) {
        this(table, /* isFromFile= */ false);
    }

    private FlagValues(FlagTable table, boolean isFromFile) {
        this.table = table;
        this.isFromFile = isFromFile;
    }

    /** Creates values with all flags at their defaults, to be set from a file. */
    static FlagValues ofFile(FlagTable table) {
        return new FlagValues(table, /* isFromFile= */ true);
    }

    /** Whether the values come from a file. Some rules only apply to the command line. */
    boolean isFromFile() {
        return isFromFile;
    }

    public FlagTable table() {
        return table;
    }

    /**
     * Sets a flag. An old name sets the current flag.
     *
     * @throws IllegalArgumentException with the reason if the value is invalid
     */
    void set(GoFlag flag, String text) {
        GoFlag currentFlag =
                flag.status() instanceof GoFlag.Status.Alias(String current) ? flag(current) : flag;
        boolean isAuto = currentFlag.takesAuto() && text.equals(GoFlag.AUTO);
        String cleanedText = flag.isPlinthDuration() ? GoDuration.withoutSpaces(text) : text;
        String value = isAuto ? text : flag.type().normalize(cleanedText);
        givenWords.remove(currentFlag.name());
        switch (flag.status()) {
            case GoFlag.Status.Ignored() -> ignoredNames.add(flag.name());
            case GoFlag.Status.Alias(String current) -> {
                formerNames.add(flag.name());
                given.put(current, value);
            }
            case GoFlag.Status.GateAlias(String gate) -> {
                formerNames.add(flag.name());
                gatesFromOldFlags.put(gate, value);
            }
            // --client-limits may be repeated, and its values are joined. If the last value
            // silently replaced the others, the operator would notice the missing limits only
            // during a flood of calls.
            case GoFlag.Status.Active() when flag.name().equals("client-limits") ->
                    given.merge(flag.name(), value, (first, next) -> first + ";" + next);
            case GoFlag.Status.Active() -> given.put(flag.name(), value);
            case GoFlag.Status.Inert(String _) -> given.put(flag.name(), value);
        }
    }

    /** After {@link #set}, gives the exact {@link #words}, which may be empty or contain commas. */
    void setWords(GoFlag flag, List<String> words) {
        givenWords.put(flag.name(), words);
    }

    /**
     * Whether the flag was given in any way. A setting must not depend on this, because passing a
     * flag's default value must have the same effect as leaving the flag out. If a setting needs to
     * know whether the operator has chosen a value, give its flag the default {@code auto}.
     */
    public boolean isGiven(String name) {
        return given.containsKey(flag(name).name());
    }

    /** Whether the flag has its default value, given explicitly or not. */
    public boolean isDefault(String name) {
        return text(name).equals(flag(name).defaultText());
    }

    /** Whether the flag was given with a value that is not empty. */
    boolean hasValue(String name) {
        return isGiven(name) && !"".equals(given.get(name));
    }

    /** Records a warning about a key of the config file. */
    void addKeyWarning(String key, int line, String problem) {
        keyWarnings.add(new KeyWarning(key, line, problem));
    }

    void addUnknownKey(String key, int line, String problem) {
        KeyWarning warning = new KeyWarning(key, line, problem);
        keyWarnings.add(warning);
        unknownKeys.add(warning);
    }

    /** The warnings about keys that neither Plinth nor any version of etcd reads at their place. */
    public List<KeyWarning> unknownKeys() {
        return List.copyOf(unknownKeys);
    }

    /** The keys of the config file that deserve a warning. */
    public List<KeyWarning> keyWarnings() {
        return keyWarnings;
    }

    /** The old names, such as those with {@code experimental-}, under which flags were given. */
    public Set<String> formerNames() {
        return formerNames;
    }

    /** The given flags that etcd accepts but ignores. */
    public Set<String> ignoredNames() {
        return ignoredNames;
    }

    /** All flags that were given, by their current names. */
    public Set<String> givenNames() {
        return given.keySet();
    }

    private GoFlag flag(String name) {
        GoFlag flag = table.find(name);
        if (flag == null) {
            throw new IllegalArgumentException("no flag " + name);
        }
        return flag;
    }

    /** Whether the flag leaves the choice to the member. */
    public boolean isAuto(String name) {
        return text(name).equals(GoFlag.AUTO);
    }

    /**
     * Returns a flag's value, or its default if it was not given. An empty list of URLs also stands
     * for the default.
     */
    public String text(String name) {
        GoFlag flag = flag(name);
        String value = given.getOrDefault(name, flag.defaultText());
        boolean isDefault = value.isEmpty() && flag.type() instanceof FlagSyntax.Urls;
        return isDefault ? flag.defaultText() : value;
    }

    public boolean bool(String name) {
        return text(name).equals("true");
    }

    /** The value of a numeric flag, limited to the highest long. */
    public long number(String name) {
        BigInteger value = new BigInteger(text(name));
        return value.bitLength() > 63 ? Long.MAX_VALUE : value.longValue();
    }

    /** The value of a numeric flag, or the given number for {@code auto}. */
    long numberOr(String name, long valueForAuto) {
        return isAuto(name) ? valueForAuto : number(name);
    }

    /** The file that a flag names; null if the flag is empty. */
    public @Nullable Path path(String name) {
        return text(name).isEmpty() ? null : Path.of(text(name));
    }

    public long nanos(String name) {
        return GoDuration.parseNanos(text(name));
    }

    /** The URLs in a flag, sorted. An empty value gives an empty list. */
    public List<ListenUrl> urls(String name) {
        String text = text(name);
        return text.isEmpty() ? List.of() : ListenUrl.parseList(text);
    }

    /** The comma-separated words in a flag. An empty value gives an empty list. */
    public List<String> words(String name) {
        String text = text(name);
        return givenWords.getOrDefault(
                name, text.isEmpty() ? List.of() : List.of(text.split(",", -1)));
    }

    public boolean asksToTakeOver() {
        return bool("take-over");
    }

    public boolean asksForCheck() {
        return bool("check");
    }

    public boolean asksForVersion() {
        return bool("version");
    }

    /** The file that replaces all flags and variables; empty if there is none. */
    public String configFile(Map<String, String> environment) {
        String file = text("config-file");
        return file.isEmpty() ? environment.getOrDefault("ETCD_CONFIG_FILE", "") : file;
    }

    /** The feature gates, including those set by old flags. */
    public FeatureGates featureGates() {
        List<String> parts = new ArrayList<>();
        gatesFromOldFlags.forEach((gate, value) -> parts.add(gate + "=" + value));
        String gatesFlag = text("feature-gates");
        if (!gatesFlag.isEmpty()) {
            parts.add(gatesFlag);
        }
        return FeatureGates.parse(String.join(",", parts));
    }
}
