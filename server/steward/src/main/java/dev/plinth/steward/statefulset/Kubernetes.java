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
        SetSize size() throws IOException;

        /**
         * The wanted number of pods in the second StatefulSet, which runs the cluster's read
         * replicas; 0 if that set does not exist.
         */
        int replicaCount() throws IOException;

        /** The content of the cluster's ConfigMap. */
        ClusterRecord record() throws IOException;

        /**
         * Changes the record in one atomic step.
         *
         * @throws IOException also if the record is no longer the expected one
         */
        void replace(ClusterRecord expected, ClusterRecord next) throws IOException;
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

    @Nullable SetSize size() {
        return attempt(api::size, sizeFailure);
    }

    @Nullable Integer replicaCount() {
        return attempt(api::replicaCount, replicasFailure);
    }

    @Nullable ClusterRecord record() {
        return attempt(api::record, readFailure);
    }

    /**
     * Changes the record if it is still the expected one. Returns whether it now equals {@code
     * next}.
     */
    boolean replace(ClusterRecord expected, ClusterRecord next) {
        Request<ClusterRecord> change =
                () -> {
                    api.replace(expected, next);
                    return next;
                };
        return expected.equals(next) || attempt(change, writeFailure) != null;
    }

    private static <T> @Nullable T attempt(Request<T> request, LoggedCondition failure) {
        try {
            T result = request.send();
            failure.because("");
            return result;
        } catch (IOException e) {
            failure.because(String.valueOf(e.getMessage()));
            return null;
        }
    }
}
