package dev.plinth.server.replication.peer;

import dev.plinth.server.replication.peer.http.PeerUrl;
import java.util.List;

/** Uses the same URL of a member until it fails, then the next one. Any thread. */
final class UrlPicker {
    /**
     * The placeholder for a member without URLs, which {@code member update} allows. The domain is
     * reserved and never exists.
     */
    private static final List<PeerUrl> NOWHERE = List.of(PeerUrl.of("http://no-peer-url.invalid"));

    private List<PeerUrl> urls;
    private int currentIndex;

    UrlPicker(List<String> urls) {
        this.urls = parsed(urls);
    }

    private static List<PeerUrl> parsed(List<String> texts) {
        return texts.isEmpty() ? NOWHERE : texts.stream().map(PeerUrl::of).toList();
    }

    /** Replaces the URLs and, if they differ, starts with the first one. */
    synchronized void update(List<String> newUrls) {
        List<PeerUrl> parsed = parsed(newUrls);
        if (!parsed.equals(urls)) {
            urls = parsed;
            currentIndex = 0;
        }
    }

    synchronized PeerUrl pick() {
        return urls.get(currentIndex % urls.size());
    }

    /** Switches to the next URL, unless another caller already did. */
    synchronized void failed(PeerUrl url) {
        if (urls.get(currentIndex % urls.size()).equals(url)) {
            currentIndex = (currentIndex + 1) % urls.size();
        }
    }
}
