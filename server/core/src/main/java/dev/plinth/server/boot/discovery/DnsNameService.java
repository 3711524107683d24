package dev.plinth.server.boot.discovery;

import dev.plinth.server.outbound.RouteResolver;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Hashtable;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.naming.Context;
import javax.naming.NameNotFoundException;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.directory.InitialDirContext;
import org.jspecify.annotations.Nullable;

/** Asks DNS servers: the system's, or a given one. */
public final class DnsNameService implements NameService {
    private static final String SRV = "SRV";

    private final String providerUrl;
    private final Supplier<SearchList> searchList;

    /**
     * @param providerUrl {@code dns:} for the system's servers, or {@code dns://host:port}
     * @param searchList is asked for each lookup
     */
    DnsNameService(String providerUrl, Supplier<SearchList> searchList) {
        this.providerUrl = providerUrl;
        this.searchList = searchList;
    }

    /** Follows {@code /etc/resolv.conf}. */
    public static DnsNameService ofSystem() {
        return new DnsNameService("dns:", SearchList::ofSystem);
    }

    /**
     * Tries the name with each search domain. If none has records, reports the first failure other
     * than "no such name", because that lookup might have had the records.
     */
    @Override
    public List<Target> srvRecords(String name) throws IOException {
        NamingException failure = null;
        for (String full : searchList.get().candidateNames(name)) {
            try {
                List<Target> targets = querySrv(full);
                if (!targets.isEmpty()) {
                    return targets;
                }
            } catch (NameNotFoundException _) {
                // The next domain may have it.
            } catch (NamingException e) {
                failure = failure == null ? e : failure;
            }
        }
        throw new IOException(
                "lookup " + name + ": " + (failure == null ? "no such host" : failure.getMessage()),
                failure);
    }

    /**
     * Some JNDI providers can load code. This always uses the JDK's DNS provider, which only
     * returns text.
     */
    @SuppressWarnings({"BanJNDI", "JdkObsolete"}) // JNDI asks for a Hashtable
    private List<Target> querySrv(String name) throws IOException, NamingException {
        Hashtable<String, String> environment = new Hashtable<>();
        environment.put(Context.INITIAL_CONTEXT_FACTORY, "com.sun.jndi.dns.DnsContextFactory");
        environment.put(Context.PROVIDER_URL, providerUrl);
        InitialDirContext context = new InitialDirContext(environment);
        try {
            return targets(name, context.getAttributes(name, new String[] {SRV}).get(SRV));
        } finally {
            context.close();
        }
    }

    /** Parses SRV records. A record has the format {@code priority weight port target}. */
    private static List<Target> targets(String name, @Nullable Attribute records)
            throws IOException, NamingException {
        if (records == null) {
            return List.of();
        }
        List<Target> targets = new ArrayList<>();
        for (int i = 0; i < records.size(); i++) {
            String[] words = String.valueOf(records.get(i)).split(" ");
            if (words.length != 4
                    || !Stream.of(words).limit(3).allMatch(word -> word.matches("[0-9]{1,5}"))) {
                throw new IOException("lookup " + name + ": malformed record " + records.get(i));
            }
            String host = words[3];
            if (host.equals(".")) {
                // The target "." says that the domain does not offer the service.
                continue;
            }
            targets.add(
                    new Target(
                            host.endsWith(".") ? host.substring(0, host.length() - 1) : host,
                            /* port= */ Integer.parseInt(words[2]),
                            /* priority= */ Integer.parseInt(words[0]),
                            /* weight= */ Integer.parseInt(words[1])));
        }
        return targets;
    }

    @Override
    public List<InetAddress> addresses(String host) throws IOException {
        return List.of(RouteResolver.addresses(host));
    }
}
