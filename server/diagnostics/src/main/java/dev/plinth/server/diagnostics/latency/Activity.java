package dev.plinth.server.diagnostics.latency;

/** Something that happens in the background while a member serves calls, and may delay them. */
enum Activity {
    COLLECTION("garbage collection", /* isSampled= */ false),
    STALL("late timers", /* isSampled= */ false),
    CHECKPOINT("checkpoint", /* isSampled= */ false),
    FLUSH("flush", /* isSampled= */ false),

    /** Filling the next segment of the write-ahead log with zeros, before it is used. */
    FILLING("segment filling", /* isSampled= */ false),
    COMPACTION("compaction", /* isSampled= */ false),
    THROTTLING("CPU limit", /* isSampled= */ true),

    /** Time in which the host of a virtual machine ran something else on its cores. */
    STEAL("stolen time", /* isSampled= */ true),
    CORE_WAIT("waits for a core", /* isSampled= */ true),
    COMPILATION("compilation", /* isSampled= */ true);

    /** The name in reports and in the log. */
    final String text;

    /**
     * Whether the activity is read from a counter of the kernel. Then only its total time between
     * two readings is known, and not when exactly it happened.
     */
    final boolean isSampled;

    Activity(String text, boolean isSampled) {
        this.text = text;
        this.isSampled = isSampled;
    }
}
