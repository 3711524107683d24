// Who takes the space, who makes the load, and what is wrong: the calls of plinth ctl du, top and doctor.
// The member sends keys and names as escaped text, and they only ever become text nodes here.
import { call } from './calls.js';
import { withEnds } from './values.js';
import { byId, bytes, duration, element, grouped, linkButton, number, short, table } from './view.js';

const LOAD_ROWS = 5;
const SPACE_ROWS = 10;

/** A share as a number with a bar behind it. */
function share(part) {
  const made = element('span', `${Math.round(100 * part)} %`, 'share');
  made.style.setProperty('--share', `${100 * part}%`);
  return made;
}

/** A button that looks into a folder; other names are only text. */
const folder = (name, field, form) => (name.endsWith('/')
  ? linkButton(withEnds(name), () => { byId(field).value = name; byId(form).requestSubmit(); }) : withEnds(name));

function tell(output, text, isBad) {
  byId(output).textContent = text;
  byId(output).className = isBad ? 'bad' : 'soft';
}

const reason = (failure) => (failure.code === 12 ? 'This needs a member that runs Plinth.' : failure.message);

/** A browser would break a line after each hyphen of a flag. */
function withWholeFlags(text) {
  const made = element('span');
  made.append(...text.split(/(--[a-z-]+)/).map((part, at) => (at % 2 ? element('span', part, 'flag') : part)));
  return made;
}

/** Notes are folded, so that they do not push the latencies off the first screen. */
function showFindings(findings) {
  const show = (id, some) => table(byId(id), [short('Level'), short('Topic'), 'Finding', 'Remedy'], some.map((one) => [
    element('span', one.level.toLowerCase(), one.level === 'NOTE' ? 'soft' : 'bad'), one.topic, one.text, withWholeFlags(one.remedy)]));
  const notes = findings.filter((one) => one.level === 'NOTE');
  show('findings', findings.filter((one) => one.level !== 'OK' && one.level !== 'NOTE'));
  show('notes', notes);
  byId('notes-section').hidden = notes.length === 0;
  byId('notes-summary').textContent = `Notes on ${[...new Set(notes.map((one) => one.topic))].join(', ')}`;
}

/** Shows the member's findings, and its release: the status names only a version of etcd. */
export async function examine() {
  try {
    const { findings, version } = await call('/v3/plinth/doctor');
    byId('version').textContent = version.replace(/^Plinth /, '');
    showFindings(findings);
    tell('examined', `Examined at ${new Date().toLocaleTimeString()}. In order: ${findings.filter((one) => one.level === 'OK').map((one) => one.topic).join(', ') || 'nothing'}`);
  } catch (failure) {
    showFindings([]);
    tell('examined', reason(failure), true);
  }
}

byId('examine').onclick = examine;

byId('du').onsubmit = async (event) => {
  event.preventDefault();
  tell('du-note', 'Measuring …');
  try {
    const report = await call('/v3/plinth/du',
      { prefix: byId('du-prefix').value, depth: Number(byId('du-depth').value), limit: SPACE_ROWS });
    const size = (one) => one.liveBytes + one.historyBytes;
    const row = (one, name) => [name, share(size(one) / (size(report.total) || 1)),
      grouped(one.keys), bytes(one.liveBytes), bytes(one.historyBytes)];
    table(byId('du-rows'), ['Prefix', number('Share'), number('Keys'), number('Live'), number('History')], [
      ...report.prefixes.map((one) => row(one, folder(one.prefix, 'du-prefix', 'du'))),
      ...(size(report.rest) ? [row(report.rest, element('span', 'all others', 'soft'))] : [])]);
    tell('du-note', `${grouped(report.total.keys)} keys, ${bytes(size(report.total))} at revision ${grouped(report.revision)}`);
  } catch (failure) {
    byId('du-rows').replaceChildren();
    tell('du-note', reason(failure), true);
  }
};

function showLoad(report) {
  const total = report.total;
  const rate = (count) => count / report.seconds;
  const calls = (count) => (count && rate(count) < 10 ? rate(count).toFixed(1) : grouped(Math.round(rate(count))));
  const show = (id, title, rows, label) => table(byId(id),
    [title, number('Share'), number('Calls/s'), number('Failed/s'), number('In/s'), number('Out/s'), number('Time/call'), number('Watchers')],
    rows.slice(0, LOAD_ROWS).map((one) => [label(one.name),
      share(Math.max(...['calls', 'receivedBytes', 'sentBytes', 'nanos'].map((name) => one[name] / (total[name] || 1)))),
      calls(one.calls), calls(one.failed), bytes(Math.round(rate(one.receivedBytes))), bytes(Math.round(rate(one.sentBytes))),
      one.calls ? duration(one.nanos / 1e9 / one.calls) : '–', grouped(one.watchers)]));
  const or = (words) => (name) => withEnds(name) || element('span', words, 'soft');
  show('top-users', 'User or certificate', report.users, or('no name'));
  show('top-addresses', 'Address', report.addresses, or('unknown'));
  show('top-prefixes', 'Prefix', report.prefixes, (name) => (name ? folder(name, 'top-prefix', 'top') : or('no key')(name)));
  tell('top-note', `${calls(total.calls)} calls/s on this member${report.sampled ? ', from a sample' : ''}`);
}

// The member counts only while this page asks, so the page asks only while it is looked at.
let isLive = false, isAsking = false;

function setLive(value) {
  isLive = value;
  byId('top-stop').hidden = !value;
}

async function follow() {
  if (isAsking) return;
  isAsking = true;
  try {
    while (isLive && !document.hidden) {
      const report = await call('/v3/plinth/top',
        { prefix: byId('top-prefix').value, depth: Number(byId('top-depth').value), limit: LOAD_ROWS });
      if (isLive) showLoad(report);
    }
  } catch (failure) {
    setLive(false);
    tell('top-note', reason(failure), true);
  } finally {
    isAsking = false;
  }
}

byId('top').onsubmit = (event) => {
  event.preventDefault();
  setLive(true);
  tell('top-note', 'Counting …');
  follow();
};
byId('top-stop').onclick = () => setLive(false);
document.addEventListener('visibilitychange', follow);
