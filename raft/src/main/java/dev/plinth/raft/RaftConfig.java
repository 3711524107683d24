package dev.plinth.raft;

import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a raft node. Time is in ticks and sizes are in bytes, with {@link #NO_LIMIT} for
 * unlimited.
 *
 * @param id this node's id; must not be 0 or the id of a local worker (see {@link
 *     RawNode#isLocalTarget})
 * @param electionTicks how many ticks to wait for a leader before starting an election; the actual
 *     time is random, up to twice as long
 * @param heartbeatTicks number of ticks between heartbeats; less than {@code electionTicks}
 * @param storage the stored log
 * @param random source of the random election timeouts, the only randomness in the node
 * @param applied last applied index after a restart; entries up to it are not returned again
 * @param asyncStorageWrites whether the node requests storing and applying through messages to
 *     local workers
 * @param messageSizeMax maximum encoded size of the entries in one append; 0 sends entries one at a
 *     time
 * @param committedSizePerReadyMax maximum encoded size of committed entries that were returned but
 *     not yet applied; 0 for the same as {@code messageSizeMax}
 * @param uncommittedSizeMax maximum payload size of the leader's uncommitted entries; 0 for no
 *     limit
 * @param inflightMessagesMax maximum number of unanswered appends per member
 * @param inflightBytesMax maximum payload size of unanswered appends per member; 0 for no limit
 * @param checkQuorum whether a leader steps down if no quorum responds, and members with a leader
 *     ignore candidates
 * @param preVote whether a member checks that it would win before it increases its term
 * @param readOnlyOption how to confirm reads
 * @param disableProposalForwarding whether a follower drops proposals instead of forwarding them to
 *     its leader
 * @param disableConfChangeValidation whether to append configuration changes without checking them
 * @param stepDownOnRemoval whether a leader steps down after it was removed or became a learner
 * @param wireForm which etcd release's encoding to use for entries
 * @param logger receives log lines
 * @param metrics counts events
 * @param tracer observes state changes; null for none
 * @param oneRoundTrip whether followers learn of commits and confirm reads by themselves, so that
 *     both take one round trip from any member. Members without this option can be in the same
 *     cluster. A follower's commit index can then be above its leader's; see {@link
 *     RawNode#visibleIndex}
 */
public record RaftConfig(
        long id,
        int electionTicks,
        int heartbeatTicks,
        RaftStorage storage,
        RandomGenerator random,
        long applied,
        boolean asyncStorageWrites,
        long messageSizeMax,
        long committedSizePerReadyMax,
        long uncommittedSizeMax,
        int inflightMessagesMax,
        long inflightBytesMax,
        boolean checkQuorum,
        boolean preVote,
        ReadOnlyOption readOnlyOption,
        boolean disableProposalForwarding,
        boolean disableConfChangeValidation,
        boolean stepDownOnRemoval,
        WireForm wireForm,
        RaftLogger logger,
        RaftMetrics metrics,
        @Nullable RaftTracer tracer,
        boolean oneRoundTrip) {
    /** The highest unsigned number, which means no limit. */
    public static final long NO_LIMIT = -1L;

    /**
     * Checks the values and fills in defaults.
     *
     * @throws IllegalArgumentException if a value is out of range, with etcd's text
     */
    public RaftConfig {
        check(id != 0, "cannot use none as id");
        check(!RawNode.isLocalTarget(id), "cannot use local target as id");
        check(heartbeatTicks > 0, "heartbeat tick must be greater than 0");
        check(electionTicks > heartbeatTicks, "election tick must be greater than heartbeat tick");
        if (uncommittedSizeMax == 0) {
            uncommittedSizeMax = NO_LIMIT;
        }
        if (committedSizePerReadyMax == 0) {
            committedSizePerReadyMax = messageSizeMax;
        }
        check(inflightMessagesMax > 0, "max inflight messages must be greater than 0");
        check(
                inflightBytesMax == 0
                        || Long.compareUnsigned(inflightBytesMax, messageSizeMax) >= 0,
                "max inflight bytes must be >= max message size");
        check(
                readOnlyOption != ReadOnlyOption.LEASE_BASED || checkQuorum,
                "CheckQuorum must be enabled when ReadOnlyOption is ReadOnlyLeaseBased");
        check(
                readOnlyOption != ReadOnlyOption.LEASE_BASED || !oneRoundTrip,
                "oneRoundTrip cannot be combined with ReadOnlyLeaseBased");
    }

    /** A configuration without {@link #oneRoundTrip}. */
    public RaftConfig(
            long id,
            int electionTicks,
            int heartbeatTicks,
            RaftStorage storage,
            RandomGenerator random,
            long applied,
            boolean asyncStorageWrites,
            long messageSizeMax,
            long committedSizePerReadyMax,
            long uncommittedSizeMax,
            int inflightMessagesMax,
            long inflightBytesMax,
            boolean checkQuorum,
            boolean preVote,
            ReadOnlyOption readOnlyOption,
            boolean disableProposalForwarding,
            boolean disableConfChangeValidation,
            boolean stepDownOnRemoval,
            WireForm wireForm,
            RaftLogger logger,
            RaftMetrics metrics,
            @Nullable RaftTracer tracer) {
        this(
                id,
                electionTicks,
                heartbeatTicks,
                storage,
                random,
                applied,
                asyncStorageWrites,
                messageSizeMax,
                committedSizePerReadyMax,
                uncommittedSizeMax,
                inflightMessagesMax,
                inflightBytesMax,
                checkQuorum,
                preVote,
                readOnlyOption,
                disableProposalForwarding,
                disableConfChangeValidation,
                stepDownOnRemoval,
                wireForm,
                logger,
                metrics,
                tracer,
                /* oneRoundTrip= */ false);
    }

    private static void check(boolean holds, String text) {
        if (!holds) {
            throw new IllegalArgumentException(text);
        }
    }

    public static Builder of(long id, RaftStorage storage, RandomGenerator random) {
        return new Builder(id, storage, random);
    }

    /**
     * Builds a configuration. Defaults: 10 ticks for elections, 1 tick for heartbeats, 1 MiB per
     * message, 512 messages in flight, everything else off.
     */
    public static final class Builder {
        private final long id;
        private final RaftStorage storage;
        private final RandomGenerator random;
        private int electionTicks = 10;
        private int heartbeatTicks = 1;
        private long applied;
        private boolean asyncStorageWrites;
        private long messageSizeMax = 1 << 20;
        private long committedSizePerReadyMax;
        private long uncommittedSizeMax;
        private int inflightMessagesMax = 512;
        private long inflightBytesMax;
        private boolean checkQuorum;
        private boolean preVote;
        private ReadOnlyOption readOnlyOption = ReadOnlyOption.SAFE;
        private boolean disableProposalForwarding;
        private boolean disableConfChangeValidation;
        private boolean stepDownOnRemoval;
        private WireForm wireForm = WireForm.V3_7;
        private RaftLogger logger = RaftLogger.NONE;
        private RaftMetrics metrics = RaftMetrics.NONE;
        private @Nullable RaftTracer tracer;
        private boolean oneRoundTrip;

        private Builder(long id, RaftStorage storage, RandomGenerator random) {
            this.id = id;
            this.storage = storage;
            this.random = random;
        }

        public Builder electionTicks(int value) {
            electionTicks = value;
            return this;
        }

        public Builder heartbeatTicks(int value) {
            heartbeatTicks = value;
            return this;
        }

        public Builder applied(long value) {
            applied = value;
            return this;
        }

        public Builder asyncStorageWrites(boolean value) {
            asyncStorageWrites = value;
            return this;
        }

        public Builder messageSizeMax(long value) {
            messageSizeMax = value;
            return this;
        }

        public Builder committedSizePerReadyMax(long value) {
            committedSizePerReadyMax = value;
            return this;
        }

        public Builder uncommittedSizeMax(long value) {
            uncommittedSizeMax = value;
            return this;
        }

        public Builder inflightMessagesMax(int value) {
            inflightMessagesMax = value;
            return this;
        }

        public Builder inflightBytesMax(long value) {
            inflightBytesMax = value;
            return this;
        }

        public Builder checkQuorum(boolean value) {
            checkQuorum = value;
            return this;
        }

        public Builder preVote(boolean value) {
            preVote = value;
            return this;
        }

        public Builder readOnlyOption(ReadOnlyOption value) {
            readOnlyOption = value;
            return this;
        }

        public Builder disableProposalForwarding(boolean value) {
            disableProposalForwarding = value;
            return this;
        }

        public Builder disableConfChangeValidation(boolean value) {
            disableConfChangeValidation = value;
            return this;
        }

        public Builder stepDownOnRemoval(boolean value) {
            stepDownOnRemoval = value;
            return this;
        }

        public Builder wireForm(WireForm value) {
            wireForm = value;
            return this;
        }

        public Builder logger(RaftLogger value) {
            logger = value;
            return this;
        }

        public Builder metrics(RaftMetrics value) {
            metrics = value;
            return this;
        }

        public Builder tracer(RaftTracer value) {
            tracer = value;
            return this;
        }

        public Builder oneRoundTrip(boolean value) {
            oneRoundTrip = value;
            return this;
        }

        public RaftConfig build() {
            return new RaftConfig(
                    id,
                    electionTicks,
                    heartbeatTicks,
                    storage,
                    random,
                    applied,
                    asyncStorageWrites,
                    messageSizeMax,
                    committedSizePerReadyMax,
                    uncommittedSizeMax,
                    inflightMessagesMax,
                    inflightBytesMax,
                    checkQuorum,
                    preVote,
                    readOnlyOption,
                    disableProposalForwarding,
                    disableConfChangeValidation,
                    stepDownOnRemoval,
                    wireForm,
                    logger,
                    metrics,
                    tracer,
                    oneRoundTrip);
        }
    }
}
