package dev.plinth.lab.torture.traffic;

import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.KeyVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * The traffic {@code kubernetes} of a torture round, which imitates an API server. Clients update
 * pods and nodes with compare-and-swap, delete pods, and list namespaces. Each member serves
 * several watches: one of all keys, one of a namespace, and one of each <em>setting</em>, a key
 * that hardly ever changes. A step returns whether all its calls were answered.
 */
final class KubernetesTraffic implements Traffic {
    private static final String ROOT = "registry/";
    private static final int NAMESPACES = 4;
    private static final int PODS = 40;
    private static final int NODES = 10;
    private static final int SETTINGS = 3;

    // A step draws a number below 1,000. These cumulative bounds choose what it does. The remaining
    // steps change a setting.
    private static final int NODE_REPORTS_BELOW = 350;
    private static final int POD_CHANGES_BELOW = 750;
    private static final int POD_DELETIONS_BELOW = 850;
    private static final int LISTS_BELOW = 997;

    private final List<Informer> informers = new ArrayList<>();

    KubernetesTraffic(TrafficContext context) {
        for (StoreAccess member : context.members()) {
            informers.add(new Informer(context, member, ROOT));
            informers.add(new Informer(context, member, namespace(0)));
            for (int i = 0; i < SETTINGS; i++) {
                informers.add(new Informer(context, member, setting(i)));
            }
        }
    }

    private static String namespace(int number) {
        return ROOT + "pods/namespace-" + number + "/";
    }

    private static String setting(int number) {
        return ROOT + "settings/" + number;
    }

    @Override
    public boolean step(RecordingClient caller) {
        RandomGenerator random = caller.random();
        int choice = random.nextInt(1000);
        String pod = namespace(random.nextInt(NAMESPACES)) + random.nextInt(PODS);
        if (choice < NODE_REPORTS_BELOW) {
            return change(caller, ROOT + "nodes/" + random.nextInt(NODES));
        }
        if (choice < POD_CHANGES_BELOW) {
            return change(caller, pod);
        }
        if (choice < POD_DELETIONS_BELOW) {
            Optional<KeyVersion> seen = caller.get(pod);
            return seen.isPresent()
                    && (!seen.get().exists() || caller.compareAndDelete(seen.get()).isPresent());
        }
        return choice < LISTS_BELOW
                ? caller.list(namespace(random.nextInt(NAMESPACES))).isPresent()
                : change(caller, setting(random.nextInt(SETTINGS)));
    }

    /**
     * Reads a key and replaces it with a compare-and-swap, which it repeats until no other client
     * has changed the key in between. Returns false if a call got no response.
     */
    private static boolean change(RecordingClient caller, String key) {
        Optional<KeyVersion> seen = caller.get(key);
        while (seen.isPresent()) {
            KeyVersion before = seen.get();
            seen = caller.compareAndSwap(before, RecordingClient.NO_LEASE);
            if (seen.isPresent() && caller.isOwnLastWrite(seen.get())) {
                return true;
            }
        }
        return false;
    }

    @Override
    public void check() throws InterruptedException {
        for (Informer informer : informers) {
            informer.check();
        }
    }

    @Override
    public void close() {
        informers.forEach(Informer::close);
    }
}
