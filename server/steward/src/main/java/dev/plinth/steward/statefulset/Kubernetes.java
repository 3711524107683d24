package dev.plinth.steward.statefulset;

import dev.plinth.server.observability.Log;
import dev.plinth.steward.rules.LoggedCondition;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Asks the Kubernetes API server, and turns its failures into unknown values: a method logs the
 * failure and returns null. A failure is not fatal, because members need no API server to serve
 * their clients. Any thread may call the methods, and they block.
 */
public final class Kubernetes {
    /** The requests to the API server, which throw if they fail. */
    public interface Api {
        /** The number of pods in the voters' StatefulSet. */
        StatefulSetSize voterSetSize() throws IOException;

        /**
         * The wanted number of pods in the second StatefulSet, which runs the cluster's read
         * replicas; 0 if that set does not exist.
         */
        int readReplicaCount() throws IOException;

        /** The content of the cluster's ConfigMap. */
        ClusterRecord record() throws IOException;

        /**
         * Changes the record in one atomic step.
         *
         * @throws IOException also if the record is no longer the expected one
         */
        void replaceRecord(ClusterRecord expected, ClusterRecord next) throws IOException;
    }

    private interface Request<T> {
        T send() throws IOException;
    }

    private final Api api;
    private final LoggedCondition sizeFailure;
    private final LoggedCondition replicasFailure;
    private final LoggedCondition readFailure;
    private final LoggedCondition writeFailure;

    Kubernetes(Api api, Log log) {
        this.api = api;
        this.sizeFailure =
                new LoggedCondition("cannot read the size of the StatefulSet", log::warn);
        this.replicasFailure =
                new LoggedCondition("cannot read the size of the replicas' StatefulSet", log::info);
        this.readFailure = new LoggedCondition("cannot read the cluster's ConfigMap", log::warn);
        this.writeFailure = new LoggedCondition("cannot change the cluster's ConfigMap", log::warn);
    }

    @Nullable StatefulSetSize voterSetSize() {
        return attempt(api::voterSetSize, sizeFailure);
    }

    @Nullable Integer readReplicaCount() {
        return attempt(api::readReplicaCount, replicasFailure);
    }

    @Nullable ClusterRecord record() {
        return attempt(api::record, readFailure);
    }

    /**
     * Changes the record if it is still the expected one. Returns whether it now equals {@code
     * next}.
     */
    boolean replaceRecord(ClusterRecord expected, ClusterRecord next) {
        Request<ClusterRecord> change =
                () -> {
                    api.replaceRecord(expected, next);
                    return next;
                };
        return expected.equals(next) || attempt(change, writeFailure) != null;
    }

    private static <T> @Nullable T attempt(Request<T> request, LoggedCondition failure) {
        try {
            T result = request.send();
            failure.setReason("");
            return result;
        } catch (IOException e) {
            failure.setReason(String.valueOf(e.getMessage()));
            return null;
        }
    }
}
