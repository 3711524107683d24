package dev.plinth.lab.torture.traffic;

import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.KeyVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * The traffic {@code kubernetes} of a torture round. Clients replace objects unless somebody else
 * has changed them, nodes report regularly, and clients list namespaces. Each member serves a watch
 * of everything, one of a namespace, and some of keys that hardly ever change. A step returns
 * whether all its calls were answered.
 */
final class KubernetesTraffic implements Traffic {
    private static final String ROOT = "registry/";
    private static final int NAMESPACES = 4;
    private static final int PODS = 40;
    private static final int NODES = 10;
    private static final int SETTINGS = 3;

    // Of 1,000 steps, the first 350 are reports of nodes, those up to 750 changes of pods, and so
    // on. The rest change settings.
    private static final int NODE_REPORTS = 350;
    private static final int POD_CHANGES = 750;
    private static final int POD_DELETIONS = 850;
    private static final int LISTS = 997;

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
        if (choice < NODE_REPORTS) {
            return change(caller, ROOT + "nodes/" + random.nextInt(NODES));
        }
        if (choice < POD_CHANGES) {
            return change(caller, pod);
        }
        if (choice < POD_DELETIONS) {
            Optional<KeyVersion> seen = caller.get(pod);
            return seen.isPresent()
                    && (!seen.get().exists() || caller.remove(seen.get()).isPresent());
        }
        return choice < LISTS
                ? caller.list(namespace(random.nextInt(NAMESPACES))).isPresent()
                : change(caller, setting(random.nextInt(SETTINGS)));
    }

    /**
     * Reads a key and replaces it, again and again until no other client was faster. Returns false
     * if a call got no response.
     */
    private static boolean change(RecordingClient caller, String key) {
        Optional<KeyVersion> seen = caller.get(key);
        while (seen.isPresent()) {
            KeyVersion before = seen.get();
            seen = caller.replace(before, RecordingClient.NO_LEASE);
            if (seen.isPresent() && caller.hasWritten(seen.get())) {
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
