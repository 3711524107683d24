package dev.plinth.raft.sim;

import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftConfig;
import dev.plinth.raft.StorageException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/**
 * The rules that must hold in every run, across all members and restarts:
 *
 * <ol>
 *   <li>Election safety: a term has at most one leader.
 *   <li>Leader append-only: the entries that a leader returns for storing always continue its
 *       previous ones.
 *   <li>Log matching: entries with the same index and term have the same content and the same
 *       predecessor everywhere.
 *   <li>Leader completeness: every later leader has all committed entries in its log.
 *   <li>State machine safety: all members apply the same entry at the same index, after the same
 *       history.
 * </ol>
 *
 * <p>Also: a quorum elects each leader. A leader only commits entries from its own term that a
 * quorum has stored, and so does a follower that is the first to commit one. Terms, votes, commit
 * indexes and applied indexes never go back. Promises are stored before they are sent. An applied
 * entry is stored, or continues the stored log. A read's index is never lower than what was
 * committed when the read began.
 */
final class SafetyChecks {
    /** Finds a member's disk. */
    interface Disks {
        MemoryStorage storageOf(long id);
    }

    private final Disks members;
    private final Map<Long, Long> leaderOfTerm = new HashMap<>();
    private final Map<Long, Long> contentOfEntry = new HashMap<>();
    private final Map<Long, Long> voteOfMemberInTerm = new HashMap<>();
    private final NavigableMap<Long, ConfState> confFromIndex = new TreeMap<>();
    private int earlyCommits;
    private long[] committedTerms = new long[256];

    /**
     * For each index, the term of the leader that committed the entry. It may be higher than the
     * entry's own term.
     */
    private long[] committedIn = new long[256];

    private long[] appliedHashes = new long[256];
    private long committedMax;
    private long commitSeenMax;

    SafetyChecks(Disks members) {
        this.members = members;
    }

    /** The highest index that any member has ever known to be committed. */
    long commitSeenMax() {
        return commitSeenMax;
    }

    /** A member learned a commit index. */
    void commitSeen(long index) {
        commitSeenMax = Math.max(commitSeenMax, index);
    }

    /**
     * A member became leader. It must be the only one in its term, and a quorum of its
     * configuration must have voted for it.
     */
    void becameLeader(SimMember member, long term, ConfState conf) {
        Long other = leaderOfTerm.putIfAbsent(term, member.id());
        if (other != null && other != member.id()) {
            throw new Violation(
                    "election safety",
                    "members " + other + " and " + member.id() + " lead term " + term);
        }
        LongPredicate votedForIt =
                id -> {
                    HardState own = member.storage().hardState();
                    return id == member.id()
                            ? own.term() == term && own.vote() == id
                            : Long.valueOf(member.id())
                                    .equals(voteOfMemberInTerm.get(key(id, term)));
                };
        if (!isQuorum(conf, votedForIt)) {
            throw new Violation(
                    "elected by quorum", "member " + member.id() + " leads term " + term);
        }
    }

    /**
     * A leader advanced its commit index. The entry must be from its own term, and a quorum of its
     * configuration must have stored it.
     */
    void leaderCommits(SimMember member, long index, long termOfEntry, long term, ConfState conf) {
        if (termOfEntry != term) {
            throw new Violation(
                    "own term committed",
                    "the leader of term "
                            + term
                            + " commits entry "
                            + index
                            + " of term "
                            + termOfEntry);
        }
        commits(member, index, term, conf);
    }

    /** The configuration that holds from an entry on. */
    void configured(long index, ConfState conf) {
        confFromIndex.put(index, conf);
    }

    /**
     * A follower advanced its commit index. If no member has got so far yet, a quorum of the newest
     * configuration must have stored the entry in the follower's term.
     */
    void followerCommits(SimMember member, long index, long term) {
        if (index > commitSeenMax) {
            earlyCommits++;
            commits(member, index, term, confFromIndex.floorEntry(index).getValue());
        }
    }

    boolean wasEverQuorum(LongPredicate has) {
        return confFromIndex.values().stream().anyMatch(conf -> isQuorum(conf, has));
    }

    /** How often a follower knew of a commit before its leader. */
    int earlyCommits() {
        return earlyCommits;
    }

    private void commits(SimMember member, long index, long term, ConfState conf) {
        LongPredicate storedIt =
                id -> {
                    MemoryStorage storage = members.storageOf(id);
                    return index < storage.firstIndex() || termOf(storage, index) == term;
                };
        if (!isQuorum(conf, storedIt)) {
            throw new Violation(
                    "committed by quorum",
                    "member " + member.id() + " commits " + index + " in " + conf);
        }
        if (index >= committedIn.length) {
            committedIn = Arrays.copyOf(committedIn, (int) index * 2);
        }
        for (int i = (int) index; i > 0 && committedIn[i] == 0; i--) {
            committedIn[i] = term;
        }
    }

    static boolean isQuorum(ConfState conf, LongPredicate has) {
        return isMajority(conf.voters(), has)
                && (conf.votersOutgoing().isEmpty() || isMajority(conf.votersOutgoing(), has));
    }

    private static boolean isMajority(List<Long> ids, LongPredicate has) {
        return 2 * ids.stream().filter(has::test).count() > ids.size();
    }

    /**
     * A member has stored entries. Where a new term begins in its log, the leader of that term had
     * everything before that point. So everything committed in older terms must be there.
     */
    void stored(SimMember member, List<Entry> entries) {
        MemoryStorage storage = member.storage();
        for (Entry entry : entries) {
            if (termOf(storage, entry.index() - 1) != entry.term()) {
                checkComplete(member, entry.index(), entry.term());
            }
        }
    }

    private void checkComplete(SimMember member, long firstOfTerm, long term) {
        MemoryStorage storage = member.storage();
        long last = Math.min(committedMax, committedIn.length - 1);
        for (long i = storage.firstIndex(); i <= last; i++) {
            long entryTerm = committedTerms[(int) i];
            long inTerm = committedIn[(int) i];
            if (entryTerm == 0 || inTerm == 0 || inTerm >= term) {
                // This was committed after the election of that leader, which did not need to have
                // it.
                continue;
            }
            if (i >= firstOfTerm || termOf(storage, i) != entryTerm) {
                throw new Violation(
                        "leader completeness",
                        "the leader of term "
                                + term
                                + " lacked entry "
                                + i
                                + " of term "
                                + entryTerm
                                + ", committed in term "
                                + inTerm
                                + "; seen at member "
                                + member.id());
            }
        }
    }

    private static long termOf(MemoryStorage storage, long index) {
        try {
            return storage.term(index);
        } catch (StorageException e) {
            return -1;
        }
    }

    /** A member is about to store entries. */
    void storing(SimMember member, List<Entry> entries) {
        if (entries.isEmpty()) {
            return;
        }
        Entry first = entries.get(0);
        long previousTerm = termOf(member.storage(), first.index() - 1);
        for (Entry entry : entries) {
            long content = contentHash(entry) * 31 + previousTerm;
            if (previousTerm >= 0) {
                Long other = contentOfEntry.putIfAbsent(key(entry.index(), entry.term()), content);
                if (other != null && other != content) {
                    throw new Violation(
                            "log matching",
                            "entry "
                                    + entry.index()
                                    + " of term "
                                    + entry.term()
                                    + " differs at member "
                                    + member.id());
                }
            }
            if (entry.term() < previousTerm) {
                throw new Violation(
                        "log order", "term goes back at entry " + entry + " of " + member.id());
            }
            previousTerm = entry.term();
        }
    }

    private static long key(long index, long term) {
        return index << 24 | term;
    }

    static long contentHash(Entry entry) {
        long hash = entry.term() * 1_000_003 + entry.type().number();
        byte[] array = entry.dataArray();
        for (int i = 0; i < entry.dataLength(); i++) {
            hash = hash * 31 + array[entry.dataOffset() + i];
        }
        return hash;
    }

    /** A member returned a committed entry. */
    void committed(SimMember member, Entry entry) {
        long index = entry.index();
        long term = entry.term();
        if (index >= committedTerms.length) {
            committedTerms = Arrays.copyOf(committedTerms, (int) index * 2);
        }
        if (committedTerms[(int) index] == 0) {
            committedTerms[(int) index] = term;
            committedMax = Math.max(committedMax, index);
        } else if (committedTerms[(int) index] != term) {
            throw new Violation(
                    "commit safety",
                    "member "
                            + member.id()
                            + " commits term "
                            + term
                            + " at index "
                            + index
                            + ", others term "
                            + committedTerms[(int) index]);
        }
    }

    /**
     * A member applied entries up to an index. The hash covers everything that it has ever applied.
     */
    void applied(SimMember member, long index, long hash) {
        if (index >= appliedHashes.length) {
            appliedHashes = Arrays.copyOf(appliedHashes, (int) index * 2);
        }
        if (appliedHashes[(int) index] == 0) {
            appliedHashes[(int) index] = hash;
        } else if (appliedHashes[(int) index] != hash) {
            throw new Violation(
                    "state machine safety",
                    "member " + member.id() + " differs at applied index " + index);
        }
    }

    /**
     * An entry is about to be applied. It must be in the member's stored log. If the member may
     * apply unstored entries, a normal one may instead follow the end of that log, in the same
     * term.
     */
    void applying(SimMember member, Entry entry, boolean appliesUnstored) {
        MemoryStorage storage = member.storage();
        if (entry.index() < storage.firstIndex()) {
            return;
        }
        if (appliesUnstored
                && entry.type() == EntryType.NORMAL
                && entry.index() > storage.lastIndex()
                && termOf(storage, storage.lastIndex()) == entry.term()) {
            return;
        }
        if (entry.index() > storage.lastIndex() || termOf(storage, entry.index()) != entry.term()) {
            throw new Violation(
                    "applied is stored",
                    "member " + member.id() + " applies " + entry + ", which it has not stored");
        }
    }

    /** A hard state is written to the disk. */
    void storing(SimMember member, HardState before, HardState after) {
        if (after.term() < before.term()
                || (after.term() == before.term()
                        && before.vote() != 0
                        && before.vote() != after.vote())) {
            throw new Violation(
                    "hard state", "member " + member.id() + " stores " + after + " over " + before);
        }
    }

    /** A member sends a message. */
    void sending(SimMember member, Message m) {
        if (m.type() == MessageType.VOTE_RESP && !m.reject()) {
            HardState stored = member.storage().hardState();
            if (stored.term() < m.term()
                    || (stored.term() == m.term() && stored.vote() != m.to())) {
                throw new Violation(
                        "vote is stored",
                        "member " + member.id() + " votes by " + m + " with " + stored + " stored");
            }
            Long other = voteOfMemberInTerm.putIfAbsent(key(member.id(), m.term()), m.to());
            if (other != null && other != m.to()) {
                throw new Violation(
                        "one vote",
                        "member "
                                + member.id()
                                + " votes for "
                                + m.to()
                                + " and "
                                + other
                                + " in term "
                                + m.term());
            }
        } else if (m.type() == MessageType.APP_RESP
                && !m.reject()
                // In the same write, a newer leader may already have removed entries that belong to
                // an older term.
                && m.term() == member.storage().hardState().term()
                && m.index() > member.storage().lastIndex()) {
            throw new Violation(
                    "acknowledged is stored",
                    "member "
                            + member.id()
                            + " acknowledges "
                            + m.index()
                            + " with "
                            + member.storage().lastIndex()
                            + " stored");
        }
    }

    /** A leader returned a configuration change for storing. */
    void leaderAppendsConfChange(SimMember member, long applied, List<Entry> entries) {
        long unapplied = 0;
        MemoryStorage storage = member.storage();
        long first = Math.max(applied + 1, storage.firstIndex());
        long stop = Math.min(storage.lastIndex() + 1, entries.get(0).index());
        if (first < stop) {
            try {
                unapplied = changesIn(storage.entries(first, stop, RaftConfig.NO_LIMIT));
            } catch (StorageException e) {
                throw new AssertionError(e);
            }
        }
        unapplied += changesIn(entries.stream().filter(e -> e.index() > applied).toList());
        if (unapplied > 1) {
            throw new Violation(
                    "one change at a time",
                    "member " + member.id() + " has " + unapplied + " unapplied changes");
        }
    }

    private static long changesIn(List<Entry> entries) {
        return entries.stream().filter(e -> e.type() != EntryType.NORMAL).count();
    }
}
