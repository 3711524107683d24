package dev.plinth.server.config;

import dev.plinth.text.GoInteger;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.ConstructNode;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.resolver.ScalarResolver;
import org.snakeyaml.engine.v2.schema.Schema;

/**
 * Interprets unquoted words in YAML as etcd does, whose library follows YAML 1.1 with a few
 * changes: {@code yes} and {@code off} are booleans, {@code 8e9} and {@code 8_589_934_592} are
 * numbers, and {@code 017} is octal. All other words, and everything in quotes, are text.
 */
final class YamlValues implements Schema {
    /** Marks unquoted words. */
    private static final Tag PLAIN = new Tag("!plain");

    private static final Set<String> TRUE =
            Set.of("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON");
    private static final Set<String> FALSE =
            Set.of("n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF");
    private static final Set<String> NULL = Set.of("", "~", "null", "Null", "NULL");
    private static final Pattern FLOAT =
            Pattern.compile("[-+]?(\\.[0-9]+|[0-9]+(\\.[0-9]*)?)([eE][-+]?[0-9]+)?");

    @Override
    public ScalarResolver getScalarResolver() {
        return (_, isPlain) -> isPlain ? PLAIN : Tag.STR;
    }

    @Override
    public Map<Tag, ConstructNode> getSchemaTagConstructors() {
        return Map.of();
    }

    /** Returns the value of a scalar: null, or a Boolean, BigInteger, BigDecimal or String. */
    static @Nullable Object of(ScalarNode node) {
        return node.getTag().equals(PLAIN) ? parseUnquoted(node.getValue()) : node.getValue();
    }

    private static @Nullable Object parseUnquoted(String text) {
        if (NULL.contains(text)) {
            return null;
        }
        if (TRUE.contains(text)) {
            return true;
        }
        if (FALSE.contains(text)) {
            return false;
        }
        char first = text.charAt(0);
        boolean isNumberLike = first == '-' || first == '+' || (first >= '0' && first <= '9');
        String digits = isNumberLike ? text.replace("_", "") : text;
        BigInteger whole = isNumberLike ? GoInteger.parse(digits) : null;
        if (whole != null) {
            return whole;
        }
        if (FLOAT.matcher(digits).matches()) {
            double value = Double.parseDouble(digits);
            return Double.isInfinite(value) ? text : new BigDecimal(Double.toString(value));
        }
        return text;
    }

    /** Converts a value to an integer if possible, including {@code 8e9}. */
    static Optional<BigInteger> asInteger(Object value) {
        if (value instanceof BigInteger whole) {
            return Optional.of(whole);
        }
        if (value instanceof BigDecimal number && number.stripTrailingZeros().scale() <= 0) {
            return Optional.of(number.toBigIntegerExact());
        }
        return Optional.empty();
    }
}
