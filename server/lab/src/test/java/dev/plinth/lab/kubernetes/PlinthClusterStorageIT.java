package dev.plinth.lab.kubernetes;

import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;

/** Three members of Plinth. */
class PlinthClusterStorageIT extends StorageContract {
    PlinthClusterStorageIT() {
        super(3);
    }

    @Override
    ClusterNode node(String name, Path root) {
        return ClusterNode.plinth(name, root);
    }
}
