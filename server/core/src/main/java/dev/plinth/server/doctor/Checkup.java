package dev.plinth.server.doctor;

import java.util.List;

/**
 * The findings about one member.
 *
 * @param member its ID, in hexadecimal
 * @param version the program that it runs
 * @param findings the worst first
 */
public record Checkup(String member, String version, List<Diagnosis> findings) {}
