package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An atomic step of a raft node, as reported to {@link RaftTracer}. A trace of such steps can be
 * checked against raft's TLA+ model.
 *
 * @param name what happened
 * @param nodeId the node
 * @param hardState its term, vote and commit index after the step
 * @param role its role
 * @param lastIndex index of its last log entry
 * @param voters the voters; during a change through a joint configuration, the new ones
 * @param votersOutgoing the old voters of a joint configuration; otherwise empty
 * @param message the message that was sent or received; null if none was
 * @param change the configuration change; null if there is none
 */
public record TraceEvent(
        Name name,
        long nodeId,
        HardState hardState,
        Role role,
        long lastIndex,
        List<Long> voters,
        List<Long> votersOutgoing,
        @Nullable Message message,
        @Nullable ConfChangeV2 change) {
    /** The steps of the TLA+ model. {@link #toString} returns the model's name for a step. */
    public enum Name {
        INIT_STATE("InitState"),
        BECOME_CANDIDATE("BecomeCandidate"),
        BECOME_FOLLOWER("BecomeFollower"),
        BECOME_LEADER("BecomeLeader"),
        COMMIT("Commit"),
        REPLICATE("Replicate"),
        CHANGE_CONF("ChangeConf"),
        APPLY_CONF_CHANGE("ApplyConfChange"),
        READY("Ready"),
        SEND_APPEND_ENTRIES_REQUEST("SendAppendEntriesRequest"),
        RECEIVE_APPEND_ENTRIES_REQUEST("ReceiveAppendEntriesRequest"),
        SEND_APPEND_ENTRIES_RESPONSE("SendAppendEntriesResponse"),
        RECEIVE_APPEND_ENTRIES_RESPONSE("ReceiveAppendEntriesResponse"),
        SEND_REQUEST_VOTE_REQUEST("SendRequestVoteRequest"),
        RECEIVE_REQUEST_VOTE_REQUEST("ReceiveRequestVoteRequest"),
        SEND_REQUEST_VOTE_RESPONSE("SendRequestVoteResponse"),
        RECEIVE_REQUEST_VOTE_RESPONSE("ReceiveRequestVoteResponse"),
        SEND_SNAPSHOT("SendSnapshot"),
        RECEIVE_SNAPSHOT("ReceiveSnapshot");

        private final String modelName;

        Name(String modelName) {
            this.modelName = modelName;
        }

        @Override
        public String toString() {
            return modelName;
        }
    }

    public TraceEvent {
        voters = List.copyOf(voters);
        votersOutgoing = List.copyOf(votersOutgoing);
    }

    /** One line of a trace file, without the line break. */
    public String toJson() {
        StringBuilder out = new StringBuilder(256);
        out.append("{\"tag\":\"trace\",\"event\":{\"name\":\"").append(name);
        out.append("\",\"nid\":\"").append(U64.text(nodeId));
        out.append("\",\"state\":{\"term\":").append(U64.text(hardState.term()));
        out.append(",\"vote\":\"").append(U64.text(hardState.vote()));
        out.append("\",\"commit\":").append(U64.text(hardState.commit()));
        out.append("},\"role\":\"").append(role);
        out.append("\",\"log\":").append(U64.text(lastIndex));
        out.append(",\"conf\":[");
        appendIds(out, voters);
        out.append(',');
        appendIds(out, votersOutgoing);
        out.append(']');
        if (message != null) {
            appendMessage(out, message);
        }
        if (change != null) {
            appendChange(out, change);
        }
        return out.append("}}").toString();
    }

    private static void appendIds(StringBuilder out, List<Long> ids) {
        out.append('[');
        for (int i = 0; i < ids.size(); i++) {
            out.append(i == 0 ? "\"" : ",\"").append(U64.text(ids.get(i))).append('"');
        }
        out.append(']');
    }

    private static void appendMessage(StringBuilder out, Message message) {
        Snapshot snapshot = message.snapshot();
        out.append(",\"msg\":{\"type\":\"").append(message.type());
        out.append("\",\"term\":").append(U64.text(message.term()));
        out.append(",\"from\":\"").append(U64.text(message.from()));
        out.append("\",\"to\":\"").append(U64.text(message.to()));
        out.append("\",\"entries\":");
        // The model treats a snapshot as an append of all entries up to its index.
        out.append(
                snapshot == null ? U64.text(message.entries().size()) : U64.text(snapshot.index()));
        out.append(",\"logTerm\":").append(U64.text(message.logTerm()));
        out.append(",\"index\":").append(U64.text(message.index()));
        out.append(",\"commit\":").append(U64.text(message.commit()));
        out.append(",\"vote\":\"").append(U64.text(message.vote()));
        out.append("\",\"reject\":").append(message.reject());
        out.append(",\"rejectHint\":").append(U64.text(message.rejectHint())).append('}');
    }

    private static void appendChange(StringBuilder out, ConfChangeV2 change) {
        out.append(",\"cc\":{\"changes\":[");
        String separator = "";
        for (ConfChangeV2.Single single : change.changes()) {
            out.append(separator).append("{\"nid\":\"").append(U64.text(single.nodeId()));
            out.append("\",\"action\":\"").append(action(single.type())).append("\"}");
            separator = ",";
        }
        out.append("]}");
    }

    private static String action(ConfChangeType type) {
        return switch (type) {
            case ADD_NODE -> "AddNewServer";
            case REMOVE_NODE -> "RemoveServer";
            case ADD_LEARNER_NODE -> "AddLearner";
            case UPDATE_NODE -> "UpdateServer";
        };
    }
}
