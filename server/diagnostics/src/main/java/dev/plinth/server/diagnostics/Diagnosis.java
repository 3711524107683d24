package dev.plinth.server.diagnostics;

/**
 * One finding of {@code plinth ctl doctor} about a member.
 *
 * @param topic what was looked at, such as {@code disk}
 * @param text what was found, safe to print
 * @param remedy what to do; empty if nothing is wrong
 * @param figure a measured value that orders findings with the same topic and severity: the larger,
 *     the worse
 */
public record Diagnosis(Severity level, String topic, String text, String remedy, double figure) {
    /** How bad a finding is, in rising order. */
    public enum Severity {
        /** Nothing is wrong. */
        OK,
        /** Worth knowing, but perhaps intended. */
        NOTE,
        /** The cluster works, but needs attention. */
        WARNING,
        /** Requests fail, or soon will. */
        ERROR
    }

    public static Diagnosis of(Severity severity, String topic, String text, String remedy) {
        return new Diagnosis(severity, topic, text, remedy, /* figure= */ 0);
    }

    public static Diagnosis ok(String topic, String text, double figure) {
        return new Diagnosis(Severity.OK, topic, text, /* remedy= */ "", figure);
    }
}
