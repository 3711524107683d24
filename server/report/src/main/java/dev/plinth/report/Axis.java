package dev.plinth.report;

import java.util.ArrayList;
import java.util.List;
import java.util.function.DoubleFunction;
import java.util.stream.DoubleStream;

/**
 * Maps values to positions in an {@link Svg}: percentages across, pixels upwards.
 *
 * @param from position of {@code low}
 * @param to position of {@code high}
 */
public record Axis(double low, double high, boolean isLogarithmic, double from, double to) {
    /** Minimum distance of labels, in percent. Closer ones would overlap on a phone. */
    private static final double LABEL_DISTANCE = 12.5;

    /** Allows for the rounding errors of fractions. */
    private static final double SLACK = 1 + 1e-9;

    private static final double[] STEPS = {1, 2, 5};

    /** An axis across the image. One percent stays free on each side. */
    public static Axis linear(double low, double high) {
        return new Axis(low, high > low ? high : low + 1, false, 1, 99);
    }

    /** A linear axis from zero to a tick that is not below {@code high}. */
    public static Axis fromZero(double high) {
        Axis exact = linear(0, high);
        return linear(0, Math.ceil(exact.high / exact.step() / SLACK) * exact.step());
    }

    /** An axis that includes two positive values and ends at 1, 2 or 5 times a power of ten. */
    public static Axis logarithmic(double low, double high) {
        return new Axis(roundDown(low), roundUp(Math.max(2 * low, high)), true, 1, 99);
    }

    /** Returns an axis for the same values that is drawn from {@code first} to {@code last}. */
    public Axis onto(double first, double last) {
        return new Axis(low, high, isLogarithmic, first, last);
    }

    /** The round numbers from the power of ten below a value to the one above it. */
    private static DoubleStream roundNumbers(double value) {
        double power = Math.pow(10, Math.floor(Math.log10(value)));
        return DoubleStream.of(power, 2 * power, 5 * power, 10 * power);
    }

    private static double roundDown(double value) {
        return roundNumbers(value).filter(each -> each <= value * SLACK).max().orElse(value);
    }

    private static double roundUp(double value) {
        return roundNumbers(value).filter(each -> each * SLACK >= value).min().orElse(value);
    }

    private double step() {
        return roundUp((high - low) / 7);
    }

    /** How far along the axis a value is, from 0 to 1. Values outside it are at its ends. */
    public double share(double value) {
        double inside = Math.clamp(value, low, high);
        return isLogarithmic
                ? Math.log(inside / low) / Math.log(high / low)
                : (inside - low) / (high - low);
    }

    /** Returns the position of a value in the image. */
    public double at(double value) {
        return from + (to - from) * share(value);
    }

    /** Round values. A long logarithmic axis has only powers of ten. */
    public List<Double> ticks() {
        List<Double> ticks = new ArrayList<>();
        if (isLogarithmic) {
            int steps = high / low <= 150 ? STEPS.length : 1;
            for (int power = (int) Math.floor(Math.log10(low));
                    power <= Math.log10(high);
                    power++) {
                for (int i = 0; i < steps; i++) {
                    ticks.add(STEPS[i] * Math.pow(10, power));
                }
            }
        } else {
            for (long i = (long) Math.floor(low / step()); i * step() <= high * SLACK; i++) {
                ticks.add(i * step());
            }
        }
        ticks.removeIf(tick -> tick * SLACK < low || tick > high * SLACK);
        return ticks;
    }

    /** Draws a horizontal axis: a vertical line at each tick, with labels below. */
    public void drawAcross(Svg svg, int top, int bottom, DoubleFunction<String> label) {
        double last = -LABEL_DISTANCE;
        for (double tick : ticks()) {
            double x = at(tick);
            svg.line(x, top, x, bottom, "grid");
            if (x - last >= LABEL_DISTANCE) {
                svg.label(x, bottom + 16, label.apply(tick));
                last = x;
            }
        }
    }

    /** Draws a vertical axis: a horizontal line at each tick, with its label above. */
    void drawUp(Svg svg, DoubleFunction<String> label) {
        for (double tick : ticks()) {
            svg.line(0, at(tick), 100, at(tick), "grid").label(0, at(tick) - 3, label.apply(tick));
        }
    }
}
