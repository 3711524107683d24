package dev.plinth.server.diagnostics.latency;

/** Something that happens beside the calls, and may delay them. */
enum Activity {
    COLLECTION("garbage collection", false),
    STALL("late timers", false),
    CHECKPOINT("checkpoint", false),
    FLUSH("flush", false),
    FILLING("segment filling", false),
    COMPACTION("compaction", false),
    THROTTLING("CPU limit", true),
    STEAL("stolen time", true),
    CORE_WAIT("waits for a core", true),
    COMPILATION("compilation", true);

    final String text;

    /** Whether only its sum between two samples is known, and not when it happened. */
    final boolean isSampled;

    Activity(String text, boolean isSampled) {
        this.text = text;
        this.isSampled = isSampled;
    }
}
