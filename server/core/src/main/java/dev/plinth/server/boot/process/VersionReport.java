package dev.plinth.server.boot.process;

import dev.plinth.server.config.Build;
import dev.plinth.server.config.CompatVersion;
import java.io.PrintStream;
import java.util.Locale;

/** This build's version, and the etcd version that it reports to etcd's tools. */
public final class VersionReport {
    private VersionReport() {}

    /** Prints Plinth's version and the etcd version that it stands in for. Returns exit code 0. */
    public static int print(PrintStream out) {
        out.println("Plinth " + Build.OWN.version());
        out.println("commit " + Build.OWN.commit());
        out.println("stands in for etcd " + CompatVersion.V3_7.release());
        out.println("Java " + Runtime.version());
        return 0;
    }

    /**
     * Prints four lines in the format of {@code etcd --version}, for tools that parse them. Returns
     * exit code 0.
     */
    public static int printAsEtcd(PrintStream out, CompatVersion compat) {
        out.println("etcd Version: " + compat.release());
        // Kubespray restarts the members on each run unless it finds the release's tag here.
        out.println("Git SHA: plinth-" + Build.OWN.version() + " (" + Build.OWN.tag() + ")");
        out.println("Go Version: java" + Runtime.version().feature());
        out.println("Go OS/Arch: linux/" + architecture());
        return 0;
    }

    /** Go's name for the machine's architecture. */
    public static String architecture() {
        String name = System.getProperty("os.arch", "").toLowerCase(Locale.ROOT);
        return switch (name) {
            case "x86_64" -> "amd64";
            case "aarch64" -> "arm64";
            default -> name;
        };
    }
}
