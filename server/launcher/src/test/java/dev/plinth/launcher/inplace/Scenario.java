package dev.plinth.launcher.inplace;

import java.util.stream.Stream;

/**
 * A bash script that works with etcd. It may use the functions of {@code prelude.sh}.
 *
 * @param refusal if a JVM cannot do the same, a pattern for the one line that says so; else empty
 */
record Scenario(String name, String script, String refusal) {
    Scenario(String name, String script) {
        this(name, script, "");
    }

    /** This script, and then another that uses what it has set up. */
    Scenario then(Scenario next) {
        return new Scenario(
                name + ": " + next.name,
                script + "\n" + next.script,
                refusal.isEmpty() ? next.refusal : refusal);
    }

    boolean startsMember() {
        return script.contains("serve") || script.contains("launch");
    }

    /** Whether it needs root, or the lists of system calls that come with systemd. */
    boolean needsMachine() {
        return Stream.of("mounts ", "install_into", "as_nobody", "_as_root", "filter ")
                .anyMatch(script::contains);
    }
}
