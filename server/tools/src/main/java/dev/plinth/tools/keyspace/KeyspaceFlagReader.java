package dev.plinth.tools.keyspace;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.catalog.AccessPolicy.Decision;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.text.GoDuration;
import dev.plinth.tools.diagnostics.ResultFormat;
import java.math.BigDecimal;
import java.net.IDN;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads sizes, durations and names from the flags of {@code plinth ctl keyspace}, in the forms that
 * people write. The methods throw a failure that names the flag if its value is invalid.
 */
record KeyspaceFlagReader(ParsedFlags flags) {
    /**
     * Matches a size. Its groups are the number, the letter of the unit, and the "i" of a binary
     * unit.
     */
    private static final Pattern SIZE =
            Pattern.compile("(?i)(\\d{1,19}(?:\\.\\d{1,9})?)\\h*(?:([kmgt])(i)?)?b?");

    /**
     * Matches a duration that begins with days, such as {@code 7d12h}. Go's durations have no days.
     */
    private static final Pattern DAYS = Pattern.compile("(\\d{1,5})d(\\d.*)?");

    private static final long QUOTA_BYTES_MIN = 1_000_000;
    private static final long BUMP_MAX = Long.MAX_VALUE / 1024;
    private static final int PORT_MAX = 65_535;

    /**
     * Returns {@code --quota} in bytes. As in Kubernetes, G and GB are decimal, and Gi and GiB are
     * binary.
     */
    long quotaBytes() throws CommandFailure {
        Matcher size = SIZE.matcher(flags.text("quota").strip());
        if (!size.matches()) {
            throw invalid("quota", "expected a size such as 500MB or 4GiB");
        }
        String unit = size.group(2);
        int power = unit == null ? 0 : "kmgt".indexOf(unit.toLowerCase(Locale.ROOT)) + 1;
        BigDecimal bytes =
                new BigDecimal(size.group(1))
                        .multiply(
                                BigDecimal.valueOf(size.group(3) == null ? 1000 : 1024).pow(power));
        if (bytes.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
            throw invalid("quota", "it is too large");
        }
        if (bytes.longValue() < QUOTA_BYTES_MIN) {
            throw invalid("quota", "expected at least 1MB; a number without a unit counts bytes");
        }
        return bytes.longValue();
    }

    /**
     * Returns {@code --keep}: for how long the files of a deleted or replaced keyspace are kept.
     */
    long keepMillis() throws CommandFailure {
        String text = GoDuration.withoutSpaces(flags.text("keep").strip());
        Matcher days = DAYS.matcher(text);
        try {
            long millis =
                    days.matches()
                            ? TimeUnit.DAYS.toMillis(Long.parseLong(days.group(1)))
                                    + (days.group(2) == null ? 0 : millis(days.group(2)))
                            : millis(text);
            if (millis < 0) {
                throw invalid("keep", "it is negative");
            }
            return millis;
        } catch (IllegalArgumentException _) {
            throw invalid("keep", "expected a time such as 0, 30m, 24h or 7d");
        }
    }

    private static long millis(String duration) {
        return TimeUnit.NANOSECONDS.toMillis(GoDuration.parseNanos(duration));
    }

    /** Returns {@code --bump-revision}, by which a snapshot's revision is raised. */
    long revisionBump(long min) throws CommandFailure {
        long bump = flags.number("bump-revision");
        if (bump < min || bump > BUMP_MAX) {
            throw invalid("bump-revision", "expected " + min + " to " + BUMP_MAX);
        }
        return bump;
    }

    /**
     * Returns {@code --id} in the form that members use: lower case, without leading zeros. It is
     * empty if the flag is not given.
     */
    String id() {
        return flags.command().hasFlag("id") ? normalizeId(flags.text("id")) : "";
    }

    static String normalizeId(String typed) {
        return typed.strip().toLowerCase(Locale.ROOT).replaceFirst("^(0x)?0*(?=.)", "");
    }

    /** Returns an address with the changes that the flags make to its port and its names. */
    Address editedAddress(Address before) throws CommandFailure {
        return new Address(
                flags.isGiven("port") ? flags.count("port", /* min= */ 0, PORT_MAX) : before.port(),
                editedNames("server-name", before.serverNames()),
                editedNames("client-name", before.clientNames()));
    }

    /**
     * Returns the changes of the access policy that {@code --admit} and {@code --older-members} ask
     * for.
     */
    List<Decision> accessDecisions() throws CommandFailure {
        List<Decision> decisions = new ArrayList<>();
        if (flags.isGiven("admit")) {
            decisions.add(
                    switch (flags.text("admit")) {
                        case "listed" -> Decision.ADMIT_LISTED;
                        case "all" -> Decision.ADMIT_ALL;
                        default -> throw invalid("admit", "expected listed or all");
                    });
        }
        if (flags.isGiven("older-members")) {
            decisions.add(
                    switch (flags.text("older-members")) {
                        case "refuse" -> Decision.REFUSE_OLDER_MEMBERS;
                        case "allow" -> Decision.ALLOW_OLDER_MEMBERS;
                        default -> throw invalid("older-members", "expected allow or refuse");
                    });
        }
        return decisions;
    }

    /**
     * Works like {@link #editedAddress}, but also applies {@code --admit} to a keyspace. A keyspace
     * admits all clients if it has no client names, so {@code --admit all} removes them.
     */
    Address editedKeyspaceAddress(Address before) throws CommandFailure {
        if (flags.isGiven("older-members")) {
            throw invalid("older-members", "it concerns the whole cluster, so update main");
        }
        Address after = editedAddress(before);
        if (accessDecisions().contains(Decision.ADMIT_LISTED) && after.clientNames().isEmpty()) {
            throw invalid("admit", "the keyspace needs a --client-name");
        }
        if (!accessDecisions().contains(Decision.ADMIT_ALL)) {
            return after;
        }
        if (!names("client-name").isEmpty() || !names("add-client-name").isEmpty()) {
            throw invalid("admit", "a keyspace that admits all clients has no client names");
        }
        return new Address(after.port(), after.serverNames(), List.of());
    }

    /** Applies the three flags that replace, add and remove the names of one kind. */
    private List<String> editedNames(String flag, List<String> before) throws CommandFailure {
        Set<String> names = new LinkedHashSet<>(flags.isGiven(flag) ? names(flag) : before);
        names.addAll(names("add-" + flag));
        for (String name : names("remove-" + flag)) {
            if (!names.remove(name)) {
                throw invalid("remove-" + flag, "the list has no " + ResultFormat.escape(name));
            }
        }
        return List.copyOf(names);
    }

    /** Returns the checked values of a flag for client names or for server names. */
    private List<String> names(String flag) throws CommandFailure {
        List<String> names = new ArrayList<>();
        for (String typed : flags.isGiven(flag) ? flags.texts(flag) : List.<String>of()) {
            if (flag.endsWith("client-name")) {
                if (typed.matches("(?is)/?CN *=.*")) {
                    throw invalid(flag, "give only the common name, without CN=");
                }
                names.add(typed);
            } else if (typed.contains("/")) {
                throw invalid(flag, "give only the host name, not a URL");
            } else {
                try {
                    names.add(normalizeServerName(IDN.toASCII(typed)));
                } catch (IllegalArgumentException _) {
                    throw invalid(flag, "expected a host name");
                }
            }
        }
        return names;
    }

    /** Normalizes a host name: lower case, without a final dot. */
    static String normalizeServerName(String host) {
        return host.toLowerCase(Locale.ROOT).replaceFirst("\\.$", "");
    }

    private CommandFailure invalid(String flag, String reason) {
        return new CommandFailure(
                "--%s \"%s\": %s".formatted(flag, ResultFormat.escape(flags.text(flag)), reason));
    }
}
