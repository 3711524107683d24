package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.Environment;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.tls.CertificateAudit;
import dev.plinth.server.tls.CertificateAudit.Finding;
import dev.plinth.server.tls.CertificateAudit.Level;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code plinth util certs}: checks a member's TLS files, so that the operator learns of a problem
 * before the member is restarted.
 */
record CertsCommand(UtilContext context, Map<String, String> environment) {
    private static final String NAME = "certs";

    /**
     * Inserts {@code --} after the word {@code certs}. The flags that follow are the server's,
     * which this tool's parser would reject.
     */
    static List<String> withFlagsAsArguments(List<String> words) {
        if (words.size() < 2
                || !words.getFirst().equals(NAME)
                || List.of("-h", "--help", "--").contains(words.get(1))) {
            return words;
        }
        List<String> separated = new ArrayList<>(words);
        separated.add(1, "--");
        return separated;
    }

    Command command() {
        return new Command(
                        NAME + " [flags of the server]",
                        "Checks the certificates, keys and CAs of a member")
                .describe(
                        """
                        Takes a member's flags, ETCD_ variables or --config-file. Checks that keys match,
                        that certificates are valid, have the usages that they need and cover the
                        advertised URLs, and that peers trust them. Exits with 1 if there is an error.\
                        """)
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        List<Finding> findings =
                CertificateAudit.run(
                        config(flags.arguments()),
                        () -> Instant.ofEpochMilli(context.clock().wallMillis()),
                        context.log());
        if (findings.isEmpty()) {
            throw ToolFailure.error(
                    "these settings name no certificate: pass the member's flags or its --config-file");
        }
        for (Finding one : findings) {
            String level = one.level().name().toLowerCase(Locale.ROOT);
            context.console().println("%-7s  %s: %s".formatted(level, one.use(), one.text()));
        }
        if (findings.stream().anyMatch(one -> one.level() == Level.ERROR)) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    /**
     * Reads the server's configuration. As in the server, a configuration file replaces flags and
     * variables.
     */
    private ServerConfig config(List<String> words) throws ToolFailure {
        try {
            FlagParser.Result parsed = new FlagParser(FlagTable.standard()).parse(words);
            if (!parsed.rest().isEmpty()) {
                throw ToolFailure.badArguments(
                        "\"" + parsed.rest().getFirst() + "\" is not a valid flag");
            }
            FlagValues values = parsed.values();
            String file = values.configFile(environment);
            if (file.isEmpty()) {
                // This adds the ETCD_ variables to values.
                var _ = Environment.apply(environment, values);
            } else {
                values = ConfigFile.read(context.path(file), values.table());
            }
            return ConfigRules.buildConfig(values);
        } catch (FlagException | ConfigException e) {
            throw ToolFailure.of(e);
        }
    }
}
