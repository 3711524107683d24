// The state of each member's disk. A member serves its clients while its disk is slow, so only its metrics tell.
import { isRelayed, page } from './calls.js';
import { histogram, labelValues, observations, parseMetrics, quantile, total } from './metrics.js';
import { duration, element, hexId } from './view.js';

export const STUTTER_SHARE = 0.1;

/** The last metrics of the other members by their IDs; null for one that has not answered. */
const others = new Map();
const asked = new Set();

/** Asks the other members in the background, so that one that hangs does not hold up the page. */
export function askOthers(members, ownId) {
  for (const { ID: id } of isRelayed ? members : []) {
    if (id === ownId || asked.has(id)) continue;
    asked.add(id);
    page(`/members/${hexId(id)}/metrics`).then(parseMetrics, () => new Map()).then((metrics) => {
      // An advertised URL such as localhost can lead to another member.
      others.set(id, labelValues(metrics, 'etcd_server_id', 'server_id').includes(hexId(id)) ? metrics : null);
      asked.delete(id);
    });
  }
}

export function diskState(metrics) {
  const stall = total(metrics, 'plinth_wal_stall_seconds'), slow = total(metrics, 'plinth_wal_slow_sync_ratio');
  if (stall > 0) return element('span', `stalls for ${duration(stall)}`, 'bad');
  if (total(metrics, 'plinth_disk_read_stall_seconds') > 0) return element('span', 'a read hangs', 'bad');
  if (slow >= STUTTER_SHARE) return element('span', `slow for ${Math.round(100 * slow)} % of the last minute`, 'bad');
  const syncs = histogram(metrics, 'etcd_disk_wal_fsync_duration_seconds');
  return observations(syncs) ? `sync p99 ≤ ${duration(quantile(syncs, .99))}` : 'no sync yet';
}

export function diskStateOfOther(id) {
  if (!isRelayed) return element('span', 'see its console', 'soft');
  if (!others.has(id)) return element('span', 'asking …', 'soft');
  return others.get(id) ? diskState(others.get(id)) : element('span', 'no answer', 'bad');
}
