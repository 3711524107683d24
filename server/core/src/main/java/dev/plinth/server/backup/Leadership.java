package dev.plinth.server.backup;

import java.io.IOException;

/** What a backup needs to know about its member. Any thread. */
interface Leadership {
    /** Whether this member believes that it leads. */
    boolean leads();

    /**
     * Sends an entry that changes nothing through the log, and waits until this member has applied
     * it. The journal then has everything that was committed before.
     */
    void catchUp() throws IOException;
}
