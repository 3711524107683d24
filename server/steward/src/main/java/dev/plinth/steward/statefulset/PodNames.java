package dev.plinth.steward.statefulset;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Step;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The names and peer URLs of the pods of a StatefulSet. They differ only in the pod's ordinal.
 *
 * <p>A cluster has a StatefulSet for its voters, and may have a second one for its read replicas. A
 * pod's <em>number</em> identifies it across both. A voter's number is its ordinal. The replicas
 * have the numbers -2, -3 and so on, because -1 is {@link #NO_POD}.
 *
 * @param set the name of the voters' StatefulSet
 * @param ownNumber the number of this pod
 * @param scheme what precedes the pod's name in its URL, such as {@code https://}
 * @param domain what follows the name, such as {@code .db-headless.shop.svc:2380}
 */
record PodNames(String set, int ownNumber, String scheme, String domain) {
    /** Stands for a member that is not a pod of the set. */
    static final int NO_POD = -1;

    private static final String REPLICA_SUFFIX = "-replica";

    private static final Pattern NAME = Pattern.compile("([a-z0-9][-a-z0-9]*)-(0|[1-9][0-9]{0,3})");

    /** Derives all names from this pod's name and its advertised peer URLs. */
    static PodNames of(String name, List<String> peerUrls) throws ConfigException {
        Matcher parts = NAME.matcher(name);
        if (!parts.matches()) {
            throw new ConfigException(
                    "--stateful-set needs the pod's name as --name, such as db-0, but it is \"%s\""
                            .formatted(name));
        }
        Matcher url =
                Pattern.compile("(https?://)" + name + "(\\.[^,]+)")
                        .matcher(String.join(",", peerUrls));
        if (!url.matches()) {
            throw new ConfigException(
                    ("--stateful-set needs one URL in --initial-advertise-peer-urls, whose host"
                                    + " begins with \"%s.\", but it has %s")
                            .formatted(name, peerUrls));
        }
        return new PodNames(
                parts.group(1), Integer.parseInt(parts.group(2)), url.group(1), url.group(2));
    }

    /**
     * Converts an ordinal in the replicas' StatefulSet to a pod's number, or the other way round: 0
     * becomes -2, and -2 becomes 0.
     */
    static int convertReplicaNumber(int ordinalOrNumber) {
        return NO_POD - 1 - ordinalOrNumber;
    }

    /**
     * Converts the names that {@link #of} has derived for a replica's pod: {@code set} becomes the
     * voters' StatefulSet, and {@code ownNumber} the pod's negative number.
     */
    PodNames asReplica() throws ConfigException {
        if (!set.endsWith(REPLICA_SUFFIX)) {
            throw new ConfigException(
                    "--stateful-set with --replica needs a --name such as db-replica-0, where db is the voters' StatefulSet, but it is \"%s\""
                            .formatted(name(ownNumber)));
        }
        return new PodNames(
                set.substring(0, set.length() - REPLICA_SUFFIX.length()),
                convertReplicaNumber(ownNumber),
                scheme,
                domain);
    }

    String replicasSetName() {
        return set + REPLICA_SUFFIX;
    }

    /**
     * The number of a member's pod if that is in the replicas' StatefulSet; otherwise {@link
     * #NO_POD}.
     */
    int replicaNumberOf(ClusterMember member) {
        int ordinal = new PodNames(replicasSetName(), ownNumber, scheme, domain).ordinalOf(member);
        return ordinal == NO_POD ? NO_POD : convertReplicaNumber(ordinal);
    }

    /** The name of the pod with this number, in either StatefulSet. */
    String name(int number) {
        return number < NO_POD
                ? replicasSetName() + "-" + convertReplicaNumber(number)
                : set + "-" + number;
    }

    /** The name of the pod with this URL. A URL that is no pod's is returned as it is. */
    String name(String url) {
        return url.startsWith(scheme) && url.endsWith(domain)
                ? url.substring(scheme.length(), url.length() - domain.length())
                : url;
    }

    String name(ClusterMember pod) {
        return name(pod.peerUrls().getFirst());
    }

    String name(Step.AddLearner pod) {
        return name(pod.urls().getFirst());
    }

    String url(int number) {
        return scheme + name(number) + domain;
    }

    /** The name of the ConfigMap with the {@link ClusterRecord}. */
    String configMapName() {
        return set + "-cluster";
    }

    /** The ordinal of the pod in {@code set} that a member belongs to, or {@link #NO_POD}. */
    int ordinalOf(ClusterMember member) {
        if (member.peerUrls().size() != 1) {
            return NO_POD;
        }
        String url = member.peerUrls().getFirst();
        // The ordinal begins after the scheme, the name of the set, and a hyphen.
        int begin = scheme.length() + set.length() + 1;
        try {
            int ordinal = Integer.parseInt(url, begin, url.length() - domain.length(), 10);
            return ordinal >= 0 && url.equals(url(ordinal)) ? ordinal : NO_POD;
        } catch (NumberFormatException | IndexOutOfBoundsException _) {
            return NO_POD;
        }
    }
}
