package dev.plinth.server.threads;

import dev.plinth.server.observability.Log;

/**
 * The CPU time that a container allows this process.
 *
 * @param millicores the limit, in thousandths of a core. Any limit of a core or more may be given
 *     as one core
 */
public record CpuLimit(int millicores) {
    /** The launcher sets this property if the limit is below one core. */
    private static final String PROPERTY = "plinth.cpu.millicores";

    /**
     * The smallest limit with which a member that has just started keeps up with a light load,
     * while the JVM compiles its code.
     */
    static final int ADVISED_MILLICORES_MIN = 200;

    private static final int CORE_MILLICORES = 1000;

    public static CpuLimit ofProcess() {
        return new CpuLimit(Integer.getInteger(PROPERTY, CORE_MILLICORES));
    }

    public boolean isBelowOneCore() {
        return millicores < CORE_MILLICORES;
    }

    public void warnIfTooLow(Log log) {
        if (millicores < ADVISED_MILLICORES_MIN) {
            log.warn(
                    "the CPU limit is too low; calls can time out after a start",
                    "limit",
                    millicores + "m",
                    "smallest-advised",
                    ADVISED_MILLICORES_MIN + "m",
                    "remedy",
                    "raise or remove the limit; see docs/operate/sizing.md");
        }
    }
}
