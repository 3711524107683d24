package dev.plinth.server.boot.process;

import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds this machine's address on the network of the default route. */
public final class DefaultRoute {
    private static final Path ROUTES = Path.of("/proc/net/route");

    /** The address 0.0.0.0 in hexadecimal. */
    private static final String ANYWHERE = "00000000";

    // The indexes of three columns in /proc/net/route.
    private static final int DESTINATION = 1;

    private static final int METRIC = 6;
    private static final int MASK = 7;

    private DefaultRoute() {}

    /** The IPv4 address; null if there is no default route. */
    public static @Nullable String address() {
        try {
            String device = device(Files.readAllLines(ROUTES));
            NetworkInterface found = device == null ? null : NetworkInterface.getByName(device);
            if (found == null) {
                return null;
            }
            for (InetAddress address : Collections.list(found.getInetAddresses())) {
                if (address instanceof Inet4Address) {
                    return address.getHostAddress();
                }
            }
            return null;
        } catch (IOException _) {
            return null;
        }
    }

    /**
     * The network device of the default route. If there are several, the one with the lowest metric
     * counts.
     */
    static @Nullable String device(List<String> routes) {
        String device = null;
        long lowestMetric = Long.MAX_VALUE;
        for (String route : routes) {
            String[] fields = route.strip().split("\\s+", -1);
            if (fields.length > MASK
                    && fields[DESTINATION].equals(ANYWHERE)
                    && fields[MASK].equals(ANYWHERE)
                    && Long.parseLong(fields[METRIC]) < lowestMetric) {
                device = fields[0];
                lowestMetric = Long.parseLong(fields[METRIC]);
            }
        }
        return device;
    }
}
