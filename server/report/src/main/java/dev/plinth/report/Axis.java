package dev.plinth.report;

import java.util.ArrayList;
import java.util.List;
import java.util.function.DoubleFunction;
import java.util.stream.DoubleStream;

/**
 * Maps values to positions in an {@link Svg}. Positions are percentages on a horizontal axis, and
 * pixels on a vertical one.
 *
 * @param low the lowest value on the axis
 * @param high the highest value on the axis
 * @param from the position of {@code low}
 * @param to the position of {@code high}
 */
public record Axis(double low, double high, boolean isLogarithmic, double from, double to) {
    /** Minimum distance of labels, in percent. Closer ones would overlap on a phone. */
    private static final double LABEL_DISTANCE = 12.5;

    /** A factor that makes comparisons tolerate the rounding errors of fractions. */
    private static final double TOLERANCE = 1 + 1e-9;

    /** The ticks of a logarithmic axis are at these multiples of each power of ten. */
    private static final double[] TICK_MULTIPLIERS = {1, 2, 5};

    /** Creates a linear axis across the whole image. One percent stays free on each side. */
    public static Axis linear(double low, double high) {
        return new Axis(
                low,
                high > low ? high : low + 1,
                /* isLogarithmic= */ false,
                /* from= */ 1,
                /* to= */ 99);
    }

    /** Creates a linear axis from zero to the first tick that is not below {@code high}. */
    public static Axis fromZero(double high) {
        Axis exact = linear(0, high);
        return linear(0, Math.ceil(exact.high / exact.step() / TOLERANCE) * exact.step());
    }

    /**
     * Creates a logarithmic axis that includes the positive values {@code low} and {@code high}.
     * Both of its ends are at 1, 2 or 5 times a power of ten.
     */
    public static Axis logarithmic(double low, double high) {
        return new Axis(
                roundDown(low),
                roundUp(Math.max(2 * low, high)),
                /* isLogarithmic= */ true,
                /* from= */ 1,
                /* to= */ 99);
    }

    /** Returns an axis for the same values that is drawn from {@code first} to {@code last}. */
    public Axis drawnBetween(double first, double last) {
        return new Axis(low, high, isLogarithmic, first, last);
    }

    /** The round numbers from the power of ten below a value to the one above it. */
    private static DoubleStream roundNumbers(double value) {
        double power = Math.pow(10, Math.floor(Math.log10(value)));
        return DoubleStream.of(power, 2 * power, 5 * power, 10 * power);
    }

    private static double roundDown(double value) {
        return roundNumbers(value).filter(each -> each <= value * TOLERANCE).max().orElse(value);
    }

    private static double roundUp(double value) {
        return roundNumbers(value).filter(each -> each * TOLERANCE >= value).min().orElse(value);
    }

    /**
     * Returns the distance between the ticks of a linear axis: a round number that divides the axis
     * into at most seven parts.
     */
    private double step() {
        return roundUp((high - low) / 7);
    }

    /** How far along the axis a value is, from 0 to 1. Values outside it are at its ends. */
    public double fractionOf(double value) {
        double inside = Math.clamp(value, low, high);
        return isLogarithmic
                ? Math.log(inside / low) / Math.log(high / low)
                : (inside - low) / (high - low);
    }

    /** Returns the position of a value in the image. */
    public double positionOf(double value) {
        return from + (to - from) * fractionOf(value);
    }

    /**
     * Returns the round values at which the axis has grid lines. A logarithmic axis whose ends
     * differ by more than a factor of 150 has them only at powers of ten.
     */
    public List<Double> ticks() {
        List<Double> ticks = new ArrayList<>();
        if (isLogarithmic) {
            int ticksPerDecade = high / low <= 150 ? TICK_MULTIPLIERS.length : 1;
            for (int power = (int) Math.floor(Math.log10(low));
                    power <= Math.log10(high);
                    power++) {
                for (int i = 0; i < ticksPerDecade; i++) {
                    ticks.add(TICK_MULTIPLIERS[i] * Math.pow(10, power));
                }
            }
        } else {
            for (long i = (long) Math.floor(low / step()); i * step() <= high * TOLERANCE; i++) {
                ticks.add(i * step());
            }
        }
        ticks.removeIf(tick -> tick * TOLERANCE < low || tick > high * TOLERANCE);
        return ticks;
    }

    /** Draws a horizontal axis: a vertical line at each tick, with labels below. */
    public void drawHorizontal(Svg svg, int top, int bottom, DoubleFunction<String> label) {
        double lastLabelX = -LABEL_DISTANCE;
        for (double tick : ticks()) {
            double x = positionOf(tick);
            svg.line(x, top, x, bottom, "grid");
            if (x - lastLabelX >= LABEL_DISTANCE) {
                svg.label(x, bottom + 16, label.apply(tick));
                lastLabelX = x;
            }
        }
    }

    /** Draws a vertical axis: a horizontal line at each tick, with its label above. */
    void drawVertical(Svg svg, DoubleFunction<String> label) {
        for (double tick : ticks()) {
            svg.line(0, positionOf(tick), 100, positionOf(tick), "grid")
                    .label(0, positionOf(tick) - 3, label.apply(tick));
        }
    }
}
