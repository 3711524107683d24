package dev.plinth.server.config;

import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the advertised URLs of a member that listens on all addresses ({@code 0.0.0.0}) if the
 * user did not set them. The default would be {@code localhost}, which other machines cannot reach.
 * So this advertises the machine's own address with the port of the listener.
 */
public final class AdvertisedHost {
    private static final String ALL_ADDRESSES = "0.0.0.0";

    private AdvertisedHost() {}

    /**
     * Sets the flags for the advertised URLs where necessary.
     *
     * @param machineAddress finds the machine's address; null if no other machine can reach it
     * @return the address if it is now advertised, otherwise null
     */
    public static @Nullable String apply(
            FlagValues values, Supplier<@Nullable String> machineAddress) {
        boolean lacksPeerUrl =
                needsAdvertisedUrl(values, "listen-peer-urls", "initial-advertise-peer-urls");
        // On the command line, etcd requires --advertise-client-urls whenever --listen-client-urls
        // is given. So the client URL is only filled in for a config file.
        boolean setsClient =
                values.isFromFile()
                        && needsAdvertisedUrl(
                                values, "listen-client-urls", "advertise-client-urls");
        String host = lacksPeerUrl || setsClient ? machineAddress.get() : null;
        if (host == null) {
            return null;
        }
        boolean setsPeer =
                lacksPeerUrl
                        && agreesWithInitialCluster(values, url(values, "listen-peer-urls", host));
        if (setsPeer) {
            advertise(values, "listen-peer-urls", "initial-advertise-peer-urls", host);
        }
        if (setsClient) {
            advertise(values, "listen-client-urls", "advertise-client-urls", host);
        }
        return setsPeer || setsClient ? host : null;
    }

    /**
     * Whether the member may advertise this peer URL. If {@code --initial-cluster} is given, the
     * URL must be there, because a member does not start if the two flags disagree.
     */
    private static boolean agreesWithInitialCluster(FlagValues values, String url) {
        if (!values.isGiven("initial-cluster")) {
            return true;
        }
        try {
            return InitialCluster.parse(values.text("initial-cluster"))
                    .urlsByName()
                    .getOrDefault(values.text("name"), List.of())
                    .contains(url);
        } catch (ConfigException _) {
            // ConfigRules reports this.
            return false;
        }
    }

    /** Whether the member listens on all addresses, and the user did not say what to advertise. */
    private static boolean needsAdvertisedUrl(
            FlagValues values, String listenFlag, String advertiseFlag) {
        return !values.hasValue(advertiseFlag)
                && values.isGiven(listenFlag)
                && values.urls(listenFlag).getFirst().host().equals(ALL_ADDRESSES);
    }

    private static void advertise(
            FlagValues values, String listenFlag, String advertiseFlag, String host) {
        GoFlag flag = values.table().find(advertiseFlag);
        if (flag != null) {
            values.set(flag, url(values, listenFlag, host));
        }
    }

    private static String url(FlagValues values, String listenFlag, String host) {
        int port = values.urls(listenFlag).getFirst().port();
        // Like in etcd, the scheme is always http, even if the listener uses TLS.
        return "http://" + host + ":" + port;
    }
}
