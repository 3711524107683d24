package dev.plinth.lab.kubernetes;

import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;

/** Three members of the real etcd. */
class EtcdClusterStorageIT extends StorageContract {
    EtcdClusterStorageIT() {
        super(3);
    }

    @Override
    ClusterNode node(String name, Path root) {
        return ClusterNode.etcd(name, root);
    }
}
