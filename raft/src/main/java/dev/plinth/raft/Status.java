package dev.plinth.raft;

import java.util.SortedMap;

/**
 * The state of a node at one moment.
 *
 * @param applied highest applied index
 * @param leadTransferee target of a pending leader transfer, 0 if there is none
 * @param confState active configuration
 * @param progress by member id in unsigned order; empty unless the node is the leader
 */
public record Status(
        long id,
        HardState hardState,
        SoftState softState,
        long applied,
        long leadTransferee,
        ConfState confState,
        SortedMap<Long, ProgressStatus> progress) {
    /** The status as JSON, in the format of etcd's raft library. */
    public String toJson() {
        StringBuilder out = new StringBuilder(256);
        out.append("{\"id\":\"").append(Long.toHexString(id));
        out.append("\",\"term\":").append(Long.toUnsignedString(hardState.term()));
        out.append(",\"vote\":\"").append(Long.toHexString(hardState.vote()));
        out.append("\",\"commit\":").append(Long.toUnsignedString(hardState.commit()));
        out.append(",\"lead\":\"").append(Long.toHexString(softState.lead()));
        out.append("\",\"raftState\":\"").append(softState.role());
        out.append("\",\"applied\":").append(Long.toUnsignedString(applied));
        out.append(",\"progress\":{");
        String separator = "";
        for (var entry : progress.entrySet()) {
            ProgressStatus peerProgress = entry.getValue();
            out.append(separator).append('"').append(Long.toHexString(entry.getKey()));
            out.append("\":{\"match\":").append(Long.toUnsignedString(peerProgress.match()));
            out.append(",\"next\":").append(Long.toUnsignedString(peerProgress.next()));
            out.append(",\"state\":\"").append(peerProgress.state()).append("\"}");
            separator = ",";
        }
        out.append("},\"leadtransferee\":\"").append(Long.toHexString(leadTransferee));
        return out.append("\"}").toString();
    }
}
