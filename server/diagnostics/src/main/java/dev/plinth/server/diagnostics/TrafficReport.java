package dev.plinth.server.diagnostics;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The result of {@code plinth ctl top}: the load during an interval. The lists have only the
 * largest rows, the largest share first.
 *
 * @param members the IDs of the members that were measured, in hexadecimal
 * @param seconds length of the interval
 * @param sampled whether the figures are estimates from a sample of the calls
 * @param users the load by user name or, for calls without a user, by the name in the client's
 *     certificate
 */
public record TrafficReport(
        List<String> members,
        double seconds,
        boolean sampled,
        TrafficRow total,
        List<TrafficRow> users,
        List<TrafficRow> addresses,
        List<TrafficRow> prefixes) {
    /** The load of this report's members and another's, during intervals of the same length. */
    public TrafficReport plus(TrafficReport other) {
        TrafficRow sum = total.plus(other.total);
        return new TrafficReport(
                Stream.concat(members.stream(), other.members.stream()).toList(),
                Math.max(seconds, other.seconds),
                sampled || other.sampled,
                sum,
                merged(users, other.users, sum),
                merged(addresses, other.addresses, sum),
                merged(prefixes, other.prefixes, sum));
    }

    private static List<TrafficRow> merged(
            List<TrafficRow> some, List<TrafficRow> more, TrafficRow total) {
        Map<String, TrafficRow> rows = new HashMap<>();
        Stream.concat(some.stream(), more.stream())
                .forEach(row -> rows.merge(row.name(), row, TrafficRow::plus));
        return rows.values().stream().sorted(TrafficRow.byShareOf(total)).toList();
    }
}
