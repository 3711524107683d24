package dev.plinth.server.insight;

import java.util.List;

/**
 * The findings about one member.
 *
 * @param member its ID, in hexadecimal
 * @param findings the worst first
 * @param isReplica whether it is a learner that serves clients, and is meant to stay one
 */
public record Checkup(String member, String version, List<Diagnosis> findings, boolean isReplica) {}
