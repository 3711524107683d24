// The latencies since the member's start, and those of the last minute.
import { histogram, labelValues, observations, quantile } from './metrics.js';
import { byId, duration, element, grouped } from './view.js';

const RECENT_MILLIS = 60_000;

/** The histograms that the page has read in the last minute, the oldest first. */
let readings = [];

/** What was counted since an earlier reading. After weeks, a bad minute does not move the percentiles since the start. */
function recent(buckets, earlier, seconds) {
  const added = buckets.map((one, at) => ({ bound: one.bound, count: one.count - (earlier?.[at]?.count || 0) }));
  // The counts fall when the member restarts.
  if (!seconds || added.some((one) => one.count < 0)) return '\u00a0';
  const longest = added.findLast((one) => one.count);
  return `Last ${seconds} s: ${longest ? `p99 ≤ ${duration(quantile(added, .99))} · max ≤ ${duration(longest.bound)}` : 'none'}`;
}

function chart(title, buckets, recentText) {
  const count = observations(buckets);
  const made = element('div', undefined, 'chart');
  const line = element('p', title);
  const summary = count
    ? `${grouped(count)} · p50 ≤ ${duration(quantile(buckets, .5))} · p99 ≤ ${duration(quantile(buckets, .99))}`
    : 'nothing yet';
  line.append(element('b', summary));
  made.append(line);
  if (!count) return made;
  const first = buckets.findIndex((one) => one.count), last = buckets.findLastIndex((one) => one.count);
  const shown = buckets.slice(Math.max(0, first - 1), last + 2);
  const most = Math.max(...shown.map((one) => one.count));
  const bars = element('div', undefined, 'bars');
  bars.setAttribute('role', 'img');
  bars.setAttribute('aria-label', `${title}: ${shown.filter((one) => one.count)
    .map((one) => `${one.count} up to ${duration(one.bound)}`).join(', ')}`);
  for (const one of shown) {
    const bar = element('i');
    // Roots, so that the few slow ones can be seen beside the many.
    bar.style.height = one.count ? `max(2px, ${100 * Math.sqrt(one.count / most)}%)` : '0';
    bar.title = `${one.count} up to ${duration(one.bound)}`;
    bars.append(bar);
  }
  const axis = element('div', undefined, 'axis');
  axis.append(element('span', duration(shown[0].bound)), element('span', duration(shown[shown.length - 1].bound)));
  made.append(bars, axis, element('p', recentText, 'recent'));
  return made;
}

export function showLatency(metrics) {
  const requests = labelValues(metrics, 'etcd_server_request_duration_seconds_count', 'type')
    .map((type) => ({ title: type, buckets:
      histogram(metrics, 'etcd_server_request_duration_seconds', (labels) => labels.type === type) }))
    .filter((one) => observations(one.buckets)).sort((a, b) => observations(b.buckets) - observations(a.buckets));
  const histograms = new Map([
    ['Log sync', histogram(metrics, 'etcd_disk_wal_fsync_duration_seconds')],
    ['Database commit', histogram(metrics, 'etcd_disk_backend_commit_duration_seconds')],
    ...requests.map((one) => [`Request ${one.title}`, one.buckets])]);
  const now = performance.now();
  readings = [...readings.filter((one) => now - one.millis <= RECENT_MILLIS), { millis: now, histograms }];
  const oldest = readings[0], seconds = Math.round((now - oldest.millis) / 1000);
  byId('latency').replaceChildren(...[...histograms].map(([title, buckets]) =>
    chart(title, buckets, recent(buckets, oldest.histograms.get(title), seconds))));
}
