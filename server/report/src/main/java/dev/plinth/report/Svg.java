package dev.plinth.report;

import java.util.Locale;

/**
 * Builds an SVG image as wide as its container. Horizontal positions are percentages and vertical
 * ones pixels, so it fits phones and desktops without scaling its text. A style is a list of CSS
 * classes; see {@link HtmlPage}.
 */
public final class Svg {
    private final StringBuilder markup = new StringBuilder();

    /** The height is in pixels. The title is for readers who cannot see the image. */
    public Svg(int height, String title) {
        add(
                "<svg role=\"img\" width=\"100%%\" height=\"%d\"><title>%s</title>",
                height, HtmlPage.escape(title));
    }

    @SuppressWarnings("AnnotateFormatMethod") // This module depends on the JDK alone.
    private Svg add(String format, Object... values) {
        markup.append(String.format(Locale.ROOT, format, values));
        return this;
    }

    public Svg line(double x1, double y1, double x2, double y2, String style) {
        return add(
                "<line class=\"%s\" x1=\"%.2f%%\" y1=\"%.1f\" x2=\"%.2f%%\" y2=\"%.1f\"/>",
                style, x1, y1, x2, y2);
    }

    /** Adds a rectangle, which shows the details when the reader points at it. */
    public Svg rectangle(
            double x, double y, double width, double height, String style, String details) {
        String title = details.isEmpty() ? "" : "<title>" + HtmlPage.escape(details) + "</title>";
        return add(
                "<rect class=\"%s\" x=\"%.2f%%\" y=\"%.1f\" width=\"%.2f%%\" height=\"%.1f\">%s</rect>",
                style, x, y, width, height, title);
    }

    public Svg dot(double x, double y, double radius, String style) {
        return add(
                "<circle class=\"%s\" cx=\"%.2f%%\" cy=\"%.1f\" r=\"%.1f\"/>", style, x, y, radius);
    }

    /**
     * Adds a text. {@code anchor} says which part of it is at {@code x}: "start", "middle" or
     * "end".
     */
    public Svg anchoredText(double x, double y, String anchor, String style, String plainText) {
        return add(
                "<text class=\"%s\" x=\"%.2f%%\" y=\"%.1f\" text-anchor=\"%s\">%s</text>",
                style, x, y, anchor, HtmlPage.escape(plainText));
    }

    /** Adds small text, centred unless it is close to an edge. */
    public Svg label(double x, double y, String plainText) {
        return anchoredText(x, y, x < 6 ? "start" : x > 94 ? "end" : "middle", "tick", plainText);
    }

    @Override
    public String toString() {
        return markup + "</svg>";
    }
}
