package dev.plinth.server.state.result;

import java.util.concurrent.CompletionStage;

/** The result of an applied request. */
public sealed interface ApplyResult {
    /**
     * The request was executed.
     *
     * @param revision revision for the response header: the store's revision after the request
     * @param body the response without its header
     */
    record Done(long revision, ResponseBody body) implements ApplyResult {}

    /**
     * A compaction was accepted. Reads below its revision are rejected from now on.
     *
     * @param revision the store's current revision, for the response header
     * @param physicalDeletion completes when the compacted data has been deleted. A request with
     *     {@code physicalDeletion} set is only answered then
     */
    record Compacted(long revision, CompletionStage<Void> physicalDeletion)
            implements ApplyResult {}

    /**
     * The client gets an error. Usually every member has rejected the request. But in two cases,
     * the write has still happened: if only this member has exceeded its quota, and if it could not
     * build the response.
     */
    record Refused(RefusedException reason) implements ApplyResult {}
}
