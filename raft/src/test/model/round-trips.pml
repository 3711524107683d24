/*
 * A model of commits, reads, elections and changes of membership with RaftConfig.oneRoundTrip, for Spin. One member
 * may also apply entries before it has stored them, as with NodeOutput.allowApplyingUnstored.
 * docs/develop/consensus.md has the rules, and the script "check" beside this file runs it.
 *
 * The model allows more than the code does, in few states:
 *
 * - What a member has said stays in a variable. Others may act on it, or on an earlier value, at any later time
 *   or never. That covers lost, late, repeated and reordered messages, and members without the shortcuts.
 * - A follower's log is its disk, because it tells nobody of an entry before the sync. So a restart only makes
 *   it pause. A leader may be ahead of its own disk, and loses those entries when it steps down.
 * - An election is one step, because a member that has voted takes no more entries from the old leader.
 * - Changes of membership are applied at any time after their commit.
 * - Only the member AHEAD applies other entries, and has a database. It may have any part of its term's log in
 *   memory, and learns of any commit at once. A crash leaves it with its stored log and its database.
 *
 * It leaves out two things that the code can do:
 *
 * - A follower other than AHEAD commits an entry before its own sync, because a majority of others has it. Reads
 *   and elections only depend on that majority, not on who has counted it.
 * - A follower reports less for a read than it has just acknowledged to the leader. Other followers only count
 *   what it reports, and every read covers the leader's commit index.
 *
 * MEMBERS                   how many there are. Those that are no voters are learners
 * VOTERS                    the first voters, one bit for each. Member 0 leads term 1
 * TERMS, ENTRIES, CHANGES   limits of a run
 * AHEAD                     the member that applies before it stores, or -1
 * BUG                       one of the numbers below, or 0
 */
#define OLD_READ_INDEX 1
#define TWO_TERMS 2
#define LEARNER_COUNTED 3
#define STALE_CONFIGURATION 4
#define DECLARED_BEFORE_SYNC 5
#define APPLIED_AFTER_OLD_TERM 6
#define FLUSHED_BEFORE_SYNC 7
#define CHANGE_APPLIED_BEFORE_SYNC 8
#define UNSTORED_ENTRY_COUNTED 9

#define HAS(set, member) (((set) >> (member)) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define IS_MAJORITY(set, voters) (2 * COUNT((set) & (voters)) > COUNT(voters))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* All that was written and said in a term. */
typedef Term {
  byte leader;
  bool isLeading;
  byte length;
  byte termOf[ENTRIES + 1];
  byte votersAfter[ENTRIES + 1];
  byte lastChangeUpTo[ENTRIES + 1];
  byte commit; /* the leader's, once it has committed an entry of this term */
  byte declared;
  byte stored[MEMBERS]; /* how much of this log each member has said that it has */
};
Term terms[TERMS + 1];
byte newestTerm = 1;
byte changes;

/* A member's log is the first "length" entries of the log of the term "source". */
byte term[MEMBERS], source[MEMBERS], length[MEMBERS], appliedChange[MEMBERS];

/* The most that any member has committed, and the log that it is from. */
byte committed, committedSource = 1;

/*
 * How many of the committed entries AHEAD has applied, and how many of those its database has on disk. What it has
 * shown to a client is thus among the committed entries, which every later leader has and every later read covers.
 * These two do not affect the read, nor it them. So they are 0 once it has begun, which saves many states.
 */
byte applied, flushed;

/* One read. Others would not affect it. */
byte reader = MEMBERS, readTerm, readVoters, readAppliedChange, mustSee;
byte responded, reported[MEMBERS], leadersCommit;

hidden byte i, j, set, bound;

#define T terms[term[me]]
#define LOG(m) terms[source[m]]
#define LEADS(m) (terms[term[m]].isLeading && terms[term[m]].leader == m)
#define VOTERS_OF(m) LOG(m).votersAfter[appliedChange[m]]
#define IS_COMMITTED(log, n) ((n) <= committed && log.termOf[n] == terms[committedSource].termOf[n])
#define HAS_STORED_COMMITTED(m, n) ((n) <= length[m] && IS_COMMITTED(LOG(m), n))
#define LAST_TERM(m) LOG(m).termOf[length[m]]
#define STORED_IN_TERM(m) (LAST_TERM(m) == term[m] -> length[m] : 0)
#define IS_APPLYING (me == AHEAD && reader == MEMBERS)
#define MAY_COMMIT_UP_TO (me == AHEAD -> T.declared : MIN(T.declared, T.stored[me]))
#define HAS_COMMITTED_IN_TERM (term[me] == 1 || T.commit > 0)
#define HAS_APPLIED_ALL (appliedChange[me] == T.lastChangeUpTo[T.length])
#define IS_SETTLED (HAS_APPLIED_ALL && HAS(VOTERS_OF(me), me) && HAS_COMMITTED_IN_TERM)

/* No two members commit different entries at one index. */
inline commitTo(n) {
  for (i : 1 .. MIN(n, committed)) { assert(T.termOf[i] == terms[committedSource].termOf[i]) }
  if
  :: n > committed -> committed = n; committedSource = term[me]
  :: else
  fi
}

/* Sets "set" to the members that have said that they have entry n of this term's log. */
inline holders(n) {
  set = 0;
  for (i : 0 .. MEMBERS - 1) { set = set | ((T.stored[i] >= n) << i) }
}

/* Appends an entry that adds or removes the voters in "toggled", or none. */
inline append(toggled) {
  T.length++;
  T.termOf[T.length] = term[me];
  T.votersAfter[T.length] = T.votersAfter[T.length - 1] ^ toggled;
  T.lastChangeUpTo[T.length] = (toggled -> T.length : T.lastChangeUpTo[T.length - 1])
}

/* A member learns of a later term, and can acknowledge at once what it has of that term's log. */
inline enter(m, t) {
  if
  :: LEADS(m) -> terms[term[m]].isLeading = false
  :: else
  fi;
  term[m] = t;
  for (j : 1 .. MIN(length[m], terms[t].length)) {
    terms[t].stored[m] = (LOG(m).termOf[j] == terms[t].termOf[j] -> j : terms[t].stored[m])
  }
  j = 0
}

inline elect(quorum) {
  set = 1;
  for (i : 0 .. MEMBERS - 1) {
    set = set && (!HAS(quorum, i) || LAST_TERM(me) > LAST_TERM(i) ||
      (LAST_TERM(me) == LAST_TERM(i) && length[me] >= length[i]))
  }
  if
  :: set ->
     /* No entry that a member may have applied is lost or replaced. */
     assert(HAS_STORED_COMMITTED(me, committed));
     newestTerm++;
     for (i : 0 .. length[me]) {
       terms[newestTerm].termOf[i] = LOG(me).termOf[i];
       terms[newestTerm].votersAfter[i] = LOG(me).votersAfter[i];
       terms[newestTerm].lastChangeUpTo[i] = LOG(me).lastChangeUpTo[i]
     }
     terms[newestTerm].length = length[me];
     for (i : 0 .. MEMBERS - 1) {
       if
       :: HAS(quorum, i) -> enter(i, newestTerm)
       :: else
       fi
     }
     T.leader = me; T.isLeading = true;
     append(0)
  :: else
  fi
}

inline commitEarly(n) {
  holders(n);
#if BUG == TWO_TERMS
  for (i : 0 .. MEMBERS - 1) { set = set | ((terms[term[me] - 1].stored[i] >= n) << i) }
#elif BUG == DECLARED_BEFORE_SYNC
  set = set | (1 << T.leader);
#elif BUG == UNSTORED_ENTRY_COUNTED
  set = set | (1 << me);
#endif
  if
#if BUG == LEARNER_COUNTED
  :: 2 * COUNT(set) > COUNT(VOTERS_OF(me)) ->
#else
  :: IS_MAJORITY(set, VOTERS_OF(me)) ->
#endif
     /* The entry is on the disks of a majority of its own voters. */
     holders(n);
     assert(IS_MAJORITY(set, T.votersAfter[n]));
     commitTo(n)
  :: else
  fi
}

/* The lowest index that a read can end with covers all that was committed when it began. */
inline endRead(counted, known) {
  bound = known;
#if BUG != OLD_READ_INDEX
  for (j : known + 1 .. ENTRIES) {
    set = 0;
    for (i : 0 .. MEMBERS - 1) { set = set | ((!HAS(responded, i) || reported[i] >= j) << i) }
    bound = (IS_MAJORITY(set, counted) -> j : bound)
  }
#endif
  assert(!IS_MAJORITY(responded, counted) || MAX(leadersCommit, MIN(reported[T.leader], bound)) >= mustSee)
}

inline respondAsFollower() { responded = responded | (1 << me); reported[me] = STORED_IN_TERM(me) }

inline respondAsLeader() { responded = responded | (1 << me); reported[me] = T.declared; leadersCommit = T.commit }

/* A start takes the log up to the database's index as committed, so the log must have the database's entries. */
inline checkDatabase() { assert(me != AHEAD || HAS_STORED_COMMITTED(me, flushed)) }

proctype member(byte me) {
  byte n;
end:
  do
  /* The leader appends, declares and commits. */
  :: d_step { LEADS(me) && T.length < ENTRIES -> append(0) }
  :: atomic {
       LEADS(me) && T.length < ENTRIES && changes < CHANGES && HAS_APPLIED_ALL ->
       select (n : 0 .. MEMBERS - 1);
       d_step { append((1 << n)); changes++; n = 0 }
     }
#if BUG == DECLARED_BEFORE_SYNC
  :: d_step { LEADS(me) && IS_SETTLED && T.declared < T.length -> T.declared = T.length }
#else
  :: d_step { LEADS(me) && IS_SETTLED && T.declared < length[me] -> T.declared = length[me] }
#endif
  :: atomic {
       LEADS(me) && T.commit < T.length ->
       select (n : T.commit + 1 .. T.length);
       d_step {
         holders(n);
         if
         :: T.termOf[n] == term[me] && IS_MAJORITY(set, VOTERS_OF(me)) -> commitTo(n); T.commit = n
         :: else
         fi;
         n = 0
       }
     }

  /* A follower commits by itself. */
  :: atomic {
       !LEADS(me) && MAY_COMMIT_UP_TO > 0 ->
       select (n : 1 .. MAY_COMMIT_UP_TO);
       d_step {
         if
         :: T.termOf[n] == term[me] && (BUG == STALE_CONFIGURATION || appliedChange[me] >= T.lastChangeUpTo[n]) ->
            commitEarly(n)
         :: else
         fi;
         n = 0
       }
     }

  /* Any member stores the next entry in place of those that differ, applies a change, or enters a term. */
  :: d_step {
       T.stored[me] < T.length ->
       T.stored[me]++; source[me] = term[me]; length[me] = T.stored[me];
       checkDatabase()
     }
  :: atomic {
       LOG(me).lastChangeUpTo[MIN(length[me], committed)] > appliedChange[me] ->
       select (n : appliedChange[me] + 1 .. MIN(length[me], committed));
       d_step {
         if
         :: LOG(me).lastChangeUpTo[n] == n && LOG(me).termOf[n] == terms[committedSource].termOf[n] &&
            (!LEADS(me) || n <= T.commit || T.termOf[n] != term[me]) -> appliedChange[me] = n
         :: else
         fi;
         n = 0
       }
     }
  :: atomic {
       term[me] < newestTerm ->
       select (n : term[me] + 1 .. newestTerm);
       d_step { enter(me, n); n = 0 }
     }

#if AHEAD >= 0
  /* It applies the next entry from its disk, or from memory. A change is applied by the step above. */
  :: d_step {
       IS_APPLYING && HAS_STORED_COMMITTED(me, applied + 1) &&
       appliedChange[me] >= LOG(me).lastChangeUpTo[applied + 1] -> applied++
     }
  :: d_step {
       IS_APPLYING && applied < T.length && IS_COMMITTED(T, applied + 1) &&
       (BUG == APPLIED_AFTER_OLD_TERM || LAST_TERM(me) == term[me]) &&
       (BUG == CHANGE_APPLIED_BEFORE_SYNC || appliedChange[me] >= T.lastChangeUpTo[applied + 1]) ->
       applied++;
       appliedChange[me] = MAX(appliedChange[me], T.lastChangeUpTo[applied])
     }

  /* A flush compares only indexes. */
  :: d_step {
       me == AHEAD && flushed < applied && (BUG == FLUSHED_BEFORE_SYNC || flushed < length[me]) ->
       flushed++;
       checkDatabase()
     }

  /* It crashes and returns, as a follower. It must still know the voters that it has counted with. */
  :: d_step {
       me == AHEAD ->
       assert(HAS_STORED_COMMITTED(me, appliedChange[me]));
       applied = flushed;
       T.isLeading = T.isLeading && T.leader != me
     }
#endif

  /* A change arrives with the commit of the one before it, which a candidate must have applied. */
  :: atomic {
       newestTerm < TERMS && !LEADS(me) && length[me] < ENTRIES && HAS(VOTERS_OF(me), me) &&
       appliedChange[me] >= LOG(me).lastChangeUpTo[MAX(LOG(me).lastChangeUpTo[length[me]], 1) - 1] ->
       select (n : 1 .. (1 << MEMBERS) - 1);
       d_step {
         if
         :: HAS(n, me) && (n & ~VOTERS_OF(me)) == 0 && IS_MAJORITY(n, VOTERS_OF(me)) -> elect(n)
         :: else
         fi;
         n = 0
       }
     }

  /* The read. If the leader is the reader, it stands for every read that the leader confirms. */
  :: d_step {
       reader == MEMBERS && committed > 0 && (T.leader != me || (LEADS(me) && HAS_COMMITTED_IN_TERM)) ->
       reader = me; readTerm = term[me]; mustSee = committed; applied = 0; flushed = 0;
       if
       :: LEADS(me) -> respondAsLeader()
       :: else -> readVoters = VOTERS_OF(me); readAppliedChange = appliedChange[me]; respondAsFollower()
       fi
     }
  :: d_step {
       term[me] == readTerm && !HAS(responded, me) && LEADS(me) && IS_SETTLED &&
       readAppliedChange >= appliedChange[me] -> respondAsLeader()
     }
  :: d_step { term[me] == readTerm && !HAS(responded, me) && T.leader != me -> respondAsFollower() }
  :: d_step {
       reader == me && term[me] == readTerm && HAS(responded, T.leader) ->
       if
       :: LEADS(me) -> endRead(VOTERS_OF(me), T.commit)
       :: else -> endRead(readVoters, leadersCommit)
       fi
     }
  od
}

init {
  byte m;
  atomic {
    terms[1].isLeading = true; terms[1].termOf[0] = 1; terms[1].votersAfter[0] = VOTERS;
    for (m : 0 .. MEMBERS - 1) { term[m] = 1; source[m] = 1 }
    for (m : 0 .. MEMBERS - 1) { run member(m) }
  }
}
