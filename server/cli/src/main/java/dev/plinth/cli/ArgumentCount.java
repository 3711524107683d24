package dev.plinth.cli;

/** How many arguments a command accepts besides its flags. */
public record ArgumentCount(int min, int max) {
    public static final ArgumentCount ANY = new ArgumentCount(0, Integer.MAX_VALUE);

    public static ArgumentCount exactly(int count) {
        return new ArgumentCount(count, count);
    }

    public static ArgumentCount atLeast(int count) {
        return new ArgumentCount(count, Integer.MAX_VALUE);
    }

    /** Fails unless {@code received} is in the range, with the messages of Go's library cobra. */
    void require(int received) throws CommandFailure {
        if (received >= min && received <= max) {
            return;
        }
        if (min == max) {
            throw new CommandFailure("accepts " + min + " arg(s), received " + received);
        }
        if (max == Integer.MAX_VALUE) {
            throw new CommandFailure(
                    "requires at least " + min + " arg(s), only received " + received);
        }
        throw new CommandFailure(
                "accepts between " + min + " and " + max + " arg(s), received " + received);
    }
}
