package dev.plinth.server.config;

import java.util.EnumMap;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The feature gates of etcd 3.7, and which of them are on.
 *
 * @param given the gates that the flags set explicitly, with their values
 */
public record FeatureGates(Map<Gate, Boolean> given) {
    /** How mature a feature is. The groups AllAlpha and AllBeta switch all features of a stage. */
    public enum Stage {
        /** Off by default. */
        ALPHA,
        /** Usually on by default. */
        BETA
    }

    /** The gates, in display order. */
    public enum Gate {
        ALL_ALPHA("AllAlpha", /* isOnByDefault= */ false, Stage.ALPHA),
        ALL_BETA("AllBeta", /* isOnByDefault= */ false, Stage.BETA),
        COMPACT_HASH_CHECK("CompactHashCheck", /* isOnByDefault= */ false, Stage.ALPHA),
        FAST_LEASE_KEEP_ALIVE("FastLeaseKeepAlive", /* isOnByDefault= */ true, Stage.BETA),
        INITIAL_CORRUPT_CHECK("InitialCorruptCheck", /* isOnByDefault= */ false, Stage.ALPHA),
        LEASE_CHECKPOINT("LeaseCheckpoint", /* isOnByDefault= */ false, Stage.ALPHA),
        LEASE_CHECKPOINT_PERSIST("LeaseCheckpointPersist", /* isOnByDefault= */ false, Stage.ALPHA),
        PRIORITY_REQUEST("PriorityRequest", /* isOnByDefault= */ false, Stage.ALPHA),
        SET_MEMBER_LOCAL_ADDR("SetMemberLocalAddr", /* isOnByDefault= */ false, Stage.ALPHA),
        STOP_GRPC_SERVICE_ON_DEFRAG(
                "StopGRPCServiceOnDefrag", /* isOnByDefault= */ false, Stage.ALPHA),
        TXN_MODE_WRITE_WITH_SHARED_BUFFER(
                "TxnModeWriteWithSharedBuffer", /* isOnByDefault= */ true, Stage.BETA);

        public final String label;
        public final boolean isOnByDefault;
        public final Stage stage;

        Gate(String label, boolean isOnByDefault, Stage stage) {
            this.label = label;
            this.isOnByDefault = isOnByDefault;
            this.stage = stage;
        }
    }

    /**
     * Parses {@code A=true,B=false}.
     *
     * @throws IllegalArgumentException for an unknown gate or a value that is not a boolean
     */
    public static FeatureGates parse(String text) {
        Map<Gate, Boolean> given = new EnumMap<>(Gate.class);
        for (String part : text.split(",", -1)) {
            if (part.isBlank()) {
                continue;
            }
            int equals = part.indexOf('=');
            if (equals < 0) {
                throw new IllegalArgumentException("missing bool value for " + part.strip());
            }
            String name = part.substring(0, equals).strip();
            String value = part.substring(equals + 1).strip();
            Gate gate =
                    Stream.of(Gate.values())
                            .filter(each -> each.label.equals(name))
                            .findAny()
                            .orElseThrow(() ->
                                    new IllegalArgumentException(
                                            "unrecognized feature gate: " + name));
            given.put(gate, parseBoolean(name, value));
        }
        return new FeatureGates(given);
    }

    FeatureGates without(Gate gate) {
        if (!isOn(gate)) {
            return this;
        }
        Map<Gate, Boolean> changed = new EnumMap<>(Gate.class);
        changed.putAll(given);
        changed.put(gate, false);
        return new FeatureGates(changed);
    }

    /** Whether the gate is on: by its own value, by that of its stage, or by default. */
    public boolean isOn(Gate gate) {
        Gate group = gate.stage == Stage.ALPHA ? Gate.ALL_ALPHA : Gate.ALL_BETA;
        return given.getOrDefault(gate, given.getOrDefault(group, gate.isOnByDefault));
    }

    private static boolean parseBoolean(String name, String value) {
        try {
            return new FlagSyntax.Bool().normalize(value).equals("true");
        } catch (IllegalArgumentException _) {
            throw new IllegalArgumentException(
                    "invalid value of " + name + ": " + value + ", err: not a truth value");
        }
    }

    /** Returns the explicitly given gates in the form that {@link #parse} reads. */
    public String text() {
        return given.entrySet().stream()
                .map(each -> each.getKey().label + "=" + each.getValue())
                .collect(Collectors.joining(","));
    }
}
