package dev.plinth.nativebench.measure;

/** What a second writer does to the disk while the benchmark measures the writes of a log. */
public enum Interference {
    NONE("none", "no second writer"),
    DATABASE("database", "16 random 4 KiB pages + fdatasync in another file every 5 ms"),
    APPEND("append", "64 KiB appended to another file + fdatasync every 5 ms"),
    FILL("fill", "a log segment filled with zeros again and again, in 256 KiB direct writes");

    private final String label;
    private final String description;

    Interference(String label, String description) {
        this.label = label;
        this.description = description;
    }

    /** The stable name in options and JSON. */
    public String label() {
        return label;
    }

    /** A description for the reports. */
    public String description() {
        return description;
    }
}
