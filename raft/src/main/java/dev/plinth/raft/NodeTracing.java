package dev.plinth.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reports each state change of a raft node to its {@link RaftTracer}, if there is one, so that a
 * run can be checked against the TLA+ model of raft. The model has no pre-votes, so we do not
 * report them. The model treats heartbeats as appends without entries.
 */
final class NodeTracing {
    private final Raft raft;
    private final @Nullable RaftTracer tracer;

    NodeTracing(Raft raft, @Nullable RaftTracer tracer) {
        this.raft = raft;
        this.tracer = tracer;
    }

    void initState(RaftStorage.InitialState stored) {
        if (tracer != null) {
            tracer.trace(
                    new TraceEvent(
                            TraceEvent.Name.INIT_STATE,
                            raft.id,
                            stored.hardState(),
                            Role.FOLLOWER,
                            raft.log.lastIndex(),
                            stored.confState().voters(),
                            stored.confState().votersOutgoing(),
                            null,
                            null));
        }
    }

    void becameFollower() {
        emit(TraceEvent.Name.BECOME_FOLLOWER, /* message= */ null, /* change= */ null);
    }

    void becameCandidate() {
        emit(TraceEvent.Name.BECOME_CANDIDATE, /* message= */ null, /* change= */ null);
    }

    void becameLeader() {
        emit(TraceEvent.Name.BECOME_LEADER, /* message= */ null, /* change= */ null);
    }

    void committed() {
        emit(TraceEvent.Name.COMMIT, /* message= */ null, /* change= */ null);
    }

    void readyTaken() {
        emit(TraceEvent.Name.READY, /* message= */ null, /* change= */ null);
    }

    void appliedConfChange(ConfChangeV2 change) {
        emit(TraceEvent.Name.APPLY_CONF_CHANGE, /* message= */ null, change);
    }

    void acceptedConfChange(ConfChangeV2 change) {
        emit(TraceEvent.Name.CHANGE_CONF, /* message= */ null, change);
    }

    /**
     * Reports each normal entry that the leader appends. Configuration changes have their own
     * event.
     */
    void leaderAppended(List<Entry> entries) {
        if (tracer == null) {
            return;
        }
        for (Entry entry : entries) {
            if (entry.type() == EntryType.NORMAL) {
                emit(TraceEvent.Name.REPLICATE, /* message= */ null, /* change= */ null);
            }
        }
    }

    void sent(Message message) {
        if (tracer == null) {
            return;
        }
        switch (message.type()) {
            case APP, HEARTBEAT ->
                    emit(TraceEvent.Name.SEND_APPEND_ENTRIES_REQUEST, message, /* change= */ null);
            case APP_RESP, HEARTBEAT_RESP ->
                    emit(TraceEvent.Name.SEND_APPEND_ENTRIES_RESPONSE, message, /* change= */ null);
            case SNAP -> emit(TraceEvent.Name.SEND_SNAPSHOT, message, /* change= */ null);
            case VOTE ->
                    emit(TraceEvent.Name.SEND_REQUEST_VOTE_REQUEST, message, /* change= */ null);
            case VOTE_RESP ->
                    emit(TraceEvent.Name.SEND_REQUEST_VOTE_RESPONSE, message, /* change= */ null);
            default -> {}
        }
    }

    void received(Message message) {
        if (tracer == null) {
            return;
        }
        switch (message.type()) {
            case APP, HEARTBEAT ->
                    emit(
                            TraceEvent.Name.RECEIVE_APPEND_ENTRIES_REQUEST,
                            message,
                            /* change= */ null);
            case APP_RESP, HEARTBEAT_RESP ->
                    emit(
                            TraceEvent.Name.RECEIVE_APPEND_ENTRIES_RESPONSE,
                            message,
                            /* change= */ null);
            case SNAP -> emit(TraceEvent.Name.RECEIVE_SNAPSHOT, message, /* change= */ null);
            case VOTE ->
                    emit(TraceEvent.Name.RECEIVE_REQUEST_VOTE_REQUEST, message, /* change= */ null);
            case VOTE_RESP ->
                    emit(
                            TraceEvent.Name.RECEIVE_REQUEST_VOTE_RESPONSE,
                            message,
                            /* change= */ null);
            default -> {}
        }
    }

    private void emit(
            TraceEvent.Name name, @Nullable Message message, @Nullable ConfChangeV2 change) {
        if (tracer != null) {
            TrackedConfig config = raft.tracker.config();
            tracer.trace(
                    new TraceEvent(
                            name,
                            raft.id,
                            raft.hardState(),
                            raft.role,
                            raft.log.lastIndex(),
                            config.voters().incoming().toList(),
                            config.voters().outgoing().toList(),
                            message,
                            change));
        }
    }
}
