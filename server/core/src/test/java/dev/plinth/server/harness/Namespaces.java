package dev.plinth.server.harness;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Assumptions;

/**
 * Simulates hosts on one Ethernet segment by network namespaces on a bridge. The test has an
 * address on the bridge too. To drop packets from one host to another, the sender gets a wrong
 * hardware address for it. Needs root.
 */
public final class Namespaces implements AutoCloseable {
    private static final String NOBODY = "02:00:00:00:00:ff";
    private static final int TEST_HOST = 254;

    private final String prefix;
    private final String network;
    private final int count;
    private final Set<Cut> cuts = new LinkedHashSet<>();

    private record Cut(int from, int to) {}

    private Namespaces(int count) {
        long pid = ProcessHandle.current().pid();
        this.prefix = "pl" + pid + "-";
        this.network = "10.%d.%d.".formatted(128 + pid / 250 % 120, 1 + pid % 250);
        this.count = count;
    }

    /** Creates hosts 0 to {@code count} - 1. Skips the test if that is not allowed. */
    public static Namespaces make(int count) {
        Assumptions.assumeTrue(
                "root".equals(System.getProperty("user.name")), "network namespaces need root");
        Namespaces made = new Namespaces(count);
        CommandRun bridge = ip("link add %sbr type bridge".formatted(made.prefix));
        Assumptions.assumeTrue(bridge.exitCode() == 0, bridge.stderr());
        try {
            ip("addr add %s/24 dev %sbr".formatted(made.ownAddress(), made.prefix)).succeeded();
            ip("link set %sbr up".formatted(made.prefix)).succeeded();
            for (int host = 0; host < count; host++) {
                made.addHost(host);
            }
            return made;
        } catch (AssertionError e) {
            made.close();
            throw e;
        }
    }

    private void addHost(int host) {
        String name = prefix + host;
        ip("netns add " + name).succeeded();
        ip("link add %sv%d type veth peer name eth0 netns %s".formatted(prefix, host, name))
                .succeeded();
        ip("link set %sv%d master %sbr up".formatted(prefix, host, prefix)).succeeded();
        inside(host, "addr add %s/24 dev eth0".formatted(address(host))).succeeded();
        inside(host, "link set eth0 up").succeeded();
        inside(host, "link set lo up").succeeded();
    }

    public String address(int host) {
        return network + (host + 1);
    }

    /** The address at which the hosts reach the test. */
    public String ownAddress() {
        return address(TEST_HOST - 1);
    }

    /** Command prefix that runs a program on a host. */
    public List<String> runOn(int host) {
        return List.of("ip", "netns", "exec", prefix + host);
    }

    /** Drops all packets from {@code from} to {@code to} from now on. */
    public void cut(int from, int to) {
        inside(
                        from,
                        "neigh replace %s lladdr %s dev eth0 nud permanent"
                                .formatted(address(to), NOBODY))
                .succeeded();
        cuts.add(new Cut(from, to));
    }

    /** Ends all cuts. */
    public void heal() {
        for (Cut cut : cuts) {
            inside(cut.from, "neigh del %s dev eth0".formatted(address(cut.to))).succeeded();
        }
        cuts.clear();
    }

    private CommandRun inside(int host, String arguments) {
        return ip("-n %s%d %s".formatted(prefix, host, arguments));
    }

    private static CommandRun ip(String arguments) {
        return CommandRun.of(("ip " + arguments).split(" "));
    }

    /** Deletes the hosts. Call this only when nothing runs on them any more. */
    @Override
    public void close() {
        for (int host = 0; host < count; host++) {
            // The kernel removes the devices of a deleted namespace with a delay, and the next test
            // uses the same names.
            ip("link del %sv%d".formatted(prefix, host));
            ip("netns del " + prefix + host);
        }
        ip("link del %sbr".formatted(prefix));
    }
}
