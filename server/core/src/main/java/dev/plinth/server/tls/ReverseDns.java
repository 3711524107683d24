package dev.plinth.server.tls;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Hashtable;
import java.util.List;
import javax.naming.Context;
import javax.naming.NamingException;
import javax.naming.directory.Attribute;
import javax.naming.directory.InitialDirContext;

/** Finds the names of an address. Both methods may wait for a DNS server. */
interface ReverseDns {
    String PTR = "PTR";
    Path HOSTS = Path.of("/etc/hosts");

    /** Uses this machine's DNS servers and its hosts file. */
    ReverseDns SYSTEM =
            new ReverseDns() {
                @Override
                public String canonicalName(InetAddress address) {
                    return address.getCanonicalHostName();
                }

                @Override
                public List<String> allNames(InetAddress address) {
                    List<String> names = HostsFile.names(HOSTS, address);
                    return names.isEmpty() ? lookUpPtrRecords(address) : names;
                }
            };

    /** The name according to the system; the address itself if there is none. */
    String canonicalName(InetAddress address);

    /**
     * All names in the hosts file or, if there are none, in DNS. In Kubernetes, an address has a
     * name for each service that it belongs to.
     */
    List<String> allNames(InetAddress address);

    /**
     * Asks DNS for the PTR records of an address. Some JNDI providers can load code, so this always
     * uses the JDK's DNS provider, which only returns text.
     */
    @SuppressWarnings({"BanJNDI", "JdkObsolete"}) // JNDI asks for a Hashtable
    private static List<String> lookUpPtrRecords(InetAddress address) {
        Hashtable<String, String> environment = new Hashtable<>();
        environment.put(Context.INITIAL_CONTEXT_FACTORY, "com.sun.jndi.dns.DnsContextFactory");
        environment.put(Context.PROVIDER_URL, "dns:");
        environment.put("com.sun.jndi.dns.timeout.retries", "2");
        List<String> names = new ArrayList<>();
        try {
            InitialDirContext context = new InitialDirContext(environment);
            try {
                Attribute pointers =
                        context.getAttributes(ptrQueryName(address), new String[] {PTR}).get(PTR);
                for (int i = 0; pointers != null && i < pointers.size(); i++) {
                    names.add(String.valueOf(pointers.get(i)));
                }
            } finally {
                context.close();
            }
        } catch (NamingException _) {
            // There is no DNS server, or it does not know the address.
        }
        return names;
    }

    /**
     * The name under which DNS stores the PTR records: the address in reverse order, by bytes
     * (IPv4) or hexadecimal digits (IPv6).
     */
    static String ptrQueryName(InetAddress address) {
        byte[] bytes = address.getAddress();
        StringBuilder name = new StringBuilder();
        boolean isIpv4 = address instanceof Inet4Address;
        for (int i = bytes.length - 1; i >= 0; i--) {
            int value = bytes[i] & 0xFF;
            if (isIpv4) {
                name.append(value).append('.');
            } else {
                name.append(Integer.toHexString(value & 0xF)).append('.');
                name.append(Integer.toHexString(value >>> 4)).append('.');
            }
        }
        return name.append(isIpv4 ? "in-addr.arpa" : "ip6.arpa").toString();
    }
}
