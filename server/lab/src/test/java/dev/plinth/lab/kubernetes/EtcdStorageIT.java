package dev.plinth.lab.kubernetes;

import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;

/** One member of the real etcd. */
class EtcdStorageIT extends StorageContract {
    EtcdStorageIT() {
        super(1);
    }

    @Override
    ClusterNode node(String name, Path root) {
        return ClusterNode.etcd(name, root);
    }
}
