package dev.plinth.server.boot;

import dev.plinth.server.boot.warmup.ScratchHost;

/** Lets the tests of the warm-up start the members that a server starts. */
public final class ScratchMembers {
    public static final ScratchHost.Starter STARTER = ScratchMember::start;

    private ScratchMembers() {}
}
