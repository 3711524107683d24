package dev.plinth.report;

/**
 * Creates self-contained HTML pages that follow the reader's light or dark theme.
 *
 * <p>A shape in an {@link Svg} needs two CSS classes: {@code fill} or {@code stroke}, and a class
 * that sets the variable {@code --colour}, such as {@code colour0} to {@code colour3}.
 */
public final class HtmlPage {
    private static final String STYLE =
            """
            :root { color-scheme: light dark;
              --ground: #fcfcfb; --sheet: #fff; --ink: #1d2125; --quiet: #5b646e; --edge: #dcdfe3;
              --colour0: #1f6feb; --colour1: #c2410c; --colour2: #15803d; --colour3: #9333ea; }
            @media (prefers-color-scheme: dark) { :root {
              --ground: #14171a; --sheet: #1c2024; --ink: #e3e6e9; --quiet: #99a1aa; --edge: #343a41;
              --colour0: #6cb0ff; --colour1: #fb923c; --colour2: #4ade80; --colour3: #c99bff; } }
            body { margin: 2rem auto; max-width: 64rem; padding: 0 1rem; overflow-wrap: anywhere;
              background: var(--ground); color: var(--ink); font: 15px/1.5 system-ui, sans-serif; }
            h1 { font-size: 1.5rem; } h2 { font-size: 1.2rem; margin: 2.5rem 0 .5rem; }
            h3 { font-size: 1rem; } .quiet { color: var(--quiet); --colour: var(--quiet); }
            .sheet { background: var(--sheet); border: 1px solid var(--edge); border-radius: 10px;
              padding: 14px 16px; margin: 12px 0; } .sheet h3 { margin: 0; }
            .tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(135px, 1fr));
              gap: 10px; margin: 14px 0; color: var(--quiet); font-size: .85rem; }
            .tiles div { border-top: 2px solid var(--edge); padding-top: 6px; }
            .tiles b { display: block; color: var(--ink); font-size: 1.3rem; }
            .scroll { overflow-x: auto; } .scroll table { white-space: nowrap; }
            table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
            th, td { padding: 5px 8px; border-bottom: 1px solid var(--edge); text-align: left; }
            th { color: var(--quiet); font-weight: 500; } .n { text-align: right; }
            .legend { display: flex; flex-wrap: wrap; gap: 4px 16px; margin: 4px 0 8px;
              font-size: .85rem; color: var(--quiet); }
            .legend i { display: inline-block; width: 12px; height: 12px; border-radius: 3px;
              margin-right: 6px; background: var(--colour); }
            svg { display: block; overflow: visible; } svg text { font-size: 12px; fill: var(--quiet); }
            .grid { stroke: var(--edge); } .soft { opacity: .55; } .fill { fill: var(--colour); }
            .stroke { stroke: var(--colour); stroke-width: 2; stroke-linecap: round; }
            .marked { stroke: var(--ink); stroke-width: 2; }
            .colour0 { --colour: var(--colour0); } .colour1 { --colour: var(--colour1); }
            .colour2 { --colour: var(--colour2); } .colour3 { --colour: var(--colour3); }
            """;

    private HtmlPage() {}

    /**
     * Creates a page with its title as the heading, in the common style.
     *
     * @param title plain text
     * @param body HTML below the title
     */
    public static String of(String title, String body) {
        return of(title, "", "<h1>" + escape(title) + "</h1>\n" + body);
    }

    /**
     * Creates a page with further styles, and without a heading.
     *
     * @param title plain text
     * @param style CSS
     * @param body HTML
     */
    public static String of(String title, String style, String body) {
        return """
        <!DOCTYPE html>
        <html lang="en">
        <head>
        <meta charset="utf-8"/>
        <meta name="viewport" content="width=device-width, initial-scale=1"/>
        <title>%s</title>
        <style>
        %s</style>
        </head>
        <body>
        %s</body>
        </html>
        """
                .formatted(escape(title), STYLE + style, body);
    }

    /**
     * Returns the HTML for a figure with its label below, to be placed in a {@code div} of the
     * class {@code tiles}.
     */
    public static String tile(String figure, String label) {
        return "<div><b>" + escape(figure) + "</b>" + escape(label) + "</div>\n";
    }

    /**
     * Returns the HTML for one entry of a legend, to be placed in a {@code div} of the class {@code
     * legend}. {@code colour} is a CSS class such as "colour0".
     */
    public static String legend(String colour, String name) {
        return "<span><i class=\"" + colour + "\"></i>" + escape(name) + "</span>";
    }

    public static String escape(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }
}
