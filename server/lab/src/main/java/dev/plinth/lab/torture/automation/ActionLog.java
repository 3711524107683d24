package dev.plinth.lab.torture.automation;

import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The actions of the members' autopilots, such as defragmentations, as their logs report them.
 * {@link AutopilotCheck} uses it to find actions that overlap. The times can be compared because
 * all members run on one machine.
 */
final class ActionLog {
    /**
     * Matches the log line at the start or end of an action. The groups are the time, the verb and
     * the action's name.
     */
    private static final Pattern LINE =
            Pattern.compile(
                    "\"ts\":\"([^\"]+)\".*\"msg\":\"autopilot (acts|has acted|failed to act)\",\"action\":\"([a-z-]+)\"");

    private record Action(
            String member,
            String name,
            OffsetDateTime begin,
            OffsetDateTime end,
            boolean hasSucceeded) {
        boolean isChange() {
            return name.equals("promote") || name.equals("move-leader");
        }

        @Override
        public String toString() {
            return "%s of %s from %s to %s".formatted(name, member, begin, end);
        }
    }

    private final List<Action> actions = new ArrayList<>();

    /** Adds a member's log. An action during which the process ended does not count. */
    void read(String member, Stream<String> lines) {
        OffsetDateTime begin = null;
        for (Matcher line : lines.map(LINE::matcher).filter(Matcher::find).toList()) {
            // The log writes a zone's offset as +0100, but the parser needs +01:00.
            OffsetDateTime time =
                    OffsetDateTime.parse(
                            line.group(1).replaceFirst("([+-]\\d\\d)(\\d\\d)$", "$1:$2"));
            if (line.group(2).equals("acts")) {
                begin = time;
            } else if (begin != null) {
                boolean hasSucceeded = line.group(2).equals("has acted");
                actions.add(new Action(member, line.group(3), begin, time, hasSucceeded));
                begin = null;
            }
        }
    }

    /**
     * Returns a description of each action that began before another one had ended, although it had
     * to wait. A change of voters or leader need not wait for maintenance. Only the voters' actions
     * count, because nobody waits for a learner that a fault has cut off.
     *
     * <p>Maintenance must wait for a change, but this method cannot check that: the logs do not
     * show which of the two members claimed its turn first.
     */
    List<String> overlaps(List<String> voters) {
        return actions.stream()
                .filter(action -> voters.contains(action.member()))
                .sorted(Comparator.comparing(Action::begin))
                .collect(Collectors.partitioningBy(Action::isChange))
                .values()
                .stream()
                .flatMap(sameKind -> overlapsAmong(sameKind).stream())
                .toList();
    }

    private static List<String> overlapsAmong(List<Action> sorted) {
        List<String> found = new ArrayList<>();
        for (int i = 1; i < sorted.size(); i++) {
            if (sorted.get(i).begin().isBefore(sorted.get(i - 1).end())) {
                found.add(sorted.get(i - 1) + ", and " + sorted.get(i));
            }
        }
        return found;
    }

    /** Returns a line for the report that says how often each action has succeeded. */
    String summary() {
        Map<String, Long> counts =
                actions.stream()
                        .filter(Action::hasSucceeded)
                        .collect(
                                Collectors.groupingBy(
                                        Action::name, TreeMap::new, Collectors.counting()));
        return counts.isEmpty()
                ? "nothing to do"
                : counts.entrySet().stream()
                        .map(each -> each.getValue() + " " + each.getKey())
                        .collect(Collectors.joining(", "));
    }
}
