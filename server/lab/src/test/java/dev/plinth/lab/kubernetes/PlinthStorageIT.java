package dev.plinth.lab.kubernetes;

import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;

/** One member of Plinth. */
class PlinthStorageIT extends StorageContract {
    PlinthStorageIT() {
        super(1);
    }

    @Override
    ClusterNode node(String name, Path root) {
        return ClusterNode.plinth(name, root);
    }
}
