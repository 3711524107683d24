package dev.plinth.server.diagnostics.latency;

/**
 * The reason why a call was slow: one of its stages, or something that has stopped all threads of
 * the member. Each cause has a text and a remedy, which are shown to the operator.
 */
public enum Cause {
    // The stages of a write.
    ADMISSION(
            "receiving and checking the request",
            "Look for large requests and slow clients with plinth ctl top --sort in."),
    BATCH("waiting for a batch", Remedies.LOAD),
    LEADER(
            "waiting for the leader",
            "Look at the leader's slow calls, at elections, and at the network to it."),
    LOG_WRITER("waking the log writer", Remedies.PROCESSORS),
    LOG_SYNC(
            "writing and syncing the log",
            "Measure the disk with plinth disk bench, and give the log its own (--wal-dir)."),
    RAFT_QUEUE("passing the sync on to raft", Remedies.PROCESSORS),
    MEMBERS("waiting for other members", Remedies.OTHERS),
    APPLY_QUEUE("waiting for apply", Remedies.LOAD),
    APPLY(
            "applying and responding",
            "Look for large transactions and deletes with plinth ctl top."),
    // The stages of a read.
    ROUND("confirming the read with a majority", Remedies.OTHERS),
    READ_QUEUE("waiting for apply, memory or a thread to read", Remedies.LOAD),
    LOOKUP("reading keys", Remedies.LISTS),
    RESPONSE("sending the response", Remedies.LISTS),
    // Causes that are not stages.
    COLLECTION("garbage collection", "Look for large requests with plinth ctl top --sort bytes."),
    THROTTLING("probably the CPU limit", "Raise the member's CPU limit, or remove it."),
    STEAL("probably time stolen by the host", "Move the member to a machine with dedicated cores."),
    STALL(
            "the member did not run",
            "Look for swapping, a paused process or machine, and other programs on its cores."),
    UNEXPLAINED("unexplained", "Read the member's log for that time.");

    private static final class Remedies {
        static final String LOAD =
                "Find who makes the load with plinth ctl top, or give the member more processor time.";
        static final String PROCESSORS = "Give the member cores that other programs do not fill.";
        static final String OTHERS = "Look at the other members' disks, and at the network.";
        static final String LISTS =
                "Find large lists with plinth ctl top --sort out, and read them in pages.";
    }

    private final String text;
    private final String remedy;

    Cause(String text, String remedy) {
        this.text = text;
        this.remedy = remedy;
    }

    public String text() {
        return text;
    }

    public String remedy() {
        return remedy;
    }
}
