package dev.plinth.report;

/** A point in a {@link LineChart}, in the units of the data. */
public record Point(double x, double y) {}
