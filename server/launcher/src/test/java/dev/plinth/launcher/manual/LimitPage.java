package dev.plinth.launcher.manual;

import static dev.plinth.launcher.manual.Page.code;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.LimitTable;
import dev.plinth.server.testing.LimitTable.Limit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** The limits and timeouts, from the list that {@code LimitsTest} compares with the code. */
final class LimitPage {
    /** The flags and constants of the limits that ordinary use can hit, in the page's order. */
    private static final List<String> MAIN =
            List.of(
                    "DEFAULT_QUOTA_BYTES",
                    "--max-request-bytes",
                    "--max-txn-ops",
                    "APPLY_GAP_MAX",
                    "HEAP_BYTES_PER_STREAM",
                    "RESERVED_FILES",
                    "--grpc-keepalive-min-time",
                    "WAIT_NANOS_MAX",
                    "--auth-token-ttl",
                    "PASSWORD_BYTES_MAX",
                    "--max-learners",
                    "KEYSPACES_MAX",
                    "--snapshot-catchup-entries");

    private LimitPage() {}

    static String text() {
        List<Limit> main =
                LimitTable.all().stream()
                        .filter(limit -> MAIN.contains(name(limit)))
                        .sorted(Comparator.comparingInt(limit -> MAIN.indexOf(name(limit))))
                        .toList();
        assertThat(main).extracting(LimitPage::name).isEqualTo(MAIN);
        List<Limit> others = new ArrayList<>(LimitTable.all());
        others.removeAll(main);

        Page page = new Page("Limits and timeouts");
        page.paragraph("You can change a limit if its row names a flag. The others are constants.");
        table(page.heading("Limits that you can hit"), main);
        page.paragraph(
                """
                A request that gets no result within 5 s plus two election timeouts, 7 s by default, fails with
                `etcdserver: request timed out`. The member's memory also limits
                [requests, keys and leases](../operate/memory.md), by default.
                """);
        page.heading("All other limits");
        page.paragraph("Look here when you meet one of the errors in the last column.");
        table(page, others);
        return page.toString();
    }

    private static void table(Page page, List<Limit> limits) {
        page.table("limit", "default", "defined by", "beyond the limit");
        for (Limit limit : limits) {
            String source = limit.source().substring(limit.source().lastIndexOf('.') + 1);
            page.row(
                    limit.name(), limit.readable(), code(source.replace('#', '.')), limit.beyond());
        }
    }

    /** The flag, or the constant without its class. */
    private static String name(Limit limit) {
        return limit.source().substring(limit.source().indexOf('#') + 1);
    }
}
