package dev.plinth.server.backup.archive;

import java.util.List;
import java.util.Objects;

/**
 * Describes a full copy of the database that is in progress. It is stored in the backup's target,
 * so that the next leader can resume the copy.
 *
 * @param segment the name of the backup's folder that receives the copy
 * @param id the ID that the parts of the current attempt share
 * @param start the store's state before the first part was read
 * @param earlier the parts that earlier, interrupted attempts have written, oldest first
 */
public record CopyDraft(String segment, String id, Moment start, List<Copy.Run> earlier) {
    static final String FOLDER = "/drafts";

    /** Checks the fields, because they may come from a file. */
    public CopyDraft {
        Ids.requireSegment(segment);
        Ids.requireId(id);
        Objects.requireNonNull(start);
        earlier = List.copyOf(earlier);
    }

    public static String objectName(String segment, String id) {
        return segment + FOLDER + "/" + id;
    }
}
